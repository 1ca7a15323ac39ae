// Goal: a target time in the wrong time zone is noticed. Method: sample strings with a fake clock.
import { expect, test } from 'vitest'
import { parseTargetTime } from '../../../../src/cmd/etcdutl/snapshot/target-time.js'
import { MemoryLog } from '../../../api/v2/memory-log.js'

const nowMs = Date.parse('2026-03-01T13:30:00Z')

test('a time is parsed in its zone, and its age is logged', () => {
  const log = new MemoryLog()
  const wanted = Date.parse('2026-03-01T13:05:00Z')
  expect(parseTargetTime('2026-03-01T14:05:00+01:00', nowMs, log)).toBe(wanted)
  expect(JSON.stringify(log.lines)).toContain('25m0s')
})

test('a time in the future or without a zone is rejected', () => {
  const log = new MemoryLog()
  expect(() => parseTargetTime('2026-03-01T14:05:00Z', nowMs, log)).toThrow(
    /14:05:00Z is in the future: it is 2026-03-01T\S+ now\. Z means UTC; for local time/,
  )
  expect(() => parseTargetTime('2026-03-01T14:05:00', nowMs, log)).toThrow('a time with its zone')
})

test('a day that the month does not have is rejected', () => {
  const parse = (text: string): number => parseTargetTime(text, nowMs, new MemoryLog())
  expect(() => parse('2026-02-29T00:00:00Z')).toThrow('that month has no such day')
  expect(parse('2024-02-29T00:00:00+01:00')).toBe(Date.UTC(2024, 1, 28, 23))
})
