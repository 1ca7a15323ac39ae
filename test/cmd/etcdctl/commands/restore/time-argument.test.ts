// Goal: a time on the command line never silently means another hour or day. Method: a time zone
// with daylight saving time, and a fixed current time.
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { parseTimeArgument } from '../../../../../src/cmd/etcdctl/commands/restore/time-argument.js'

beforeAll(() => void vi.stubEnv('TZ', 'Europe/Berlin'))
afterAll(() => void vi.unstubAllEnvs())

/** 00:30 on the next day in Berlin. */
const NOW_MS = Date.parse('2026-11-01T23:30:00Z')
const parse = (text: string): string =>
  parseTimeArgument('time', text, NOW_MS)
    .map((timeMs) => new Date(timeMs).toISOString())
    .join(' ')

test.each([
  ['0:04', '2026-11-01T23:04:00.000Z'],
  ['00:04:30', '2026-11-01T23:04:30.000Z'],
  ['90m', '2026-11-01T22:00:00.000Z'],
  ['2026-07-01 14:04', '2026-07-01T12:04:00.000Z'],
  ['2026-07-01T14:04:05.25Z', '2026-07-01T14:04:05.250Z'],
  ['2026-10-25T02:30+01:00', '2026-10-25T01:30:00.000Z'],
  ['2026-10-25T02:30', '2026-10-25T00:30:00.000Z 2026-10-25T01:30:00.000Z'],
  ['2026-10-25T03:00', '2026-10-25T02:00:00.000Z'],
])('%s is %s', (text, instants) => expect(parse(text)).toBe(instants))

test.each([
  ['14:04', 'is in the future: it is 2026-11-02T00:30:00+01:00 now'],
  ['2026-03-29T02:30', 'the clock skipped it'],
  ['2026-02-30T12:00', 'a day that does not exist'],
  ['24:00', 'is not a time'],
  ['1404', 'is not a time'],
  ['-5m', 'is not a time'],
  ['', 'is not a time'],
])('%s is rejected', (text, reason) => expect(() => parse(text)).toThrow(reason))
