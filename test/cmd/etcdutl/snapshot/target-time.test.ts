// Goal: a time that was read off a clock of another zone is noticed. Method: texts, and a clock in the hand.
import { expect, test } from 'vitest'
import { parseTargetTime } from '../../../../src/cmd/etcdutl/snapshot/target-time.js'
import { MemoryLog } from '../../../api/v2/memory-log.js'

const nowMs = Date.parse('2026-03-01T13:30:00Z')

test('a time is understood in its zone, and the log says how long ago it was', () => {
  const log = new MemoryLog()
  const wanted = Date.parse('2026-03-01T13:05:00Z')
  expect(parseTargetTime('2026-03-01T14:05:00+01:00', nowMs, log)).toBe(wanted)
  expect(JSON.stringify(log.lines)).toContain('25m0s')
})

test('a time to come, or without a zone, is refused', () => {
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
