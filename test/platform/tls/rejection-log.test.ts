// Goal: rejected connections are logged, with a rate limit per client. Method: rejections of
// several clients with a fake clock.

import { expect, test } from 'vitest'
import { RejectionLog } from '../../../src/platform/tls/rejection-log.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

test('logs one line per client, reason and minute', () => {
  const log = new MemoryLog()
  let nowMs = 5
  const rejections = new RejectionLog(log, 'peer', () => nowMs)
  const add = (address: string, reason: string): void =>
    rejections.add({ address, port: 7, reason })
  add('10.0.0.1', 'expired: current time 2026-01-01T00:00:00Z is after 2025')
  nowMs += 59_000
  add('10.0.0.1', 'expired: current time 2026-01-01T00:00:59Z is after 2025')
  add('10.0.0.1', 'other')
  add('fe80::1%lo', 'other')
  add('10.0.0.3', 'EOF')
  nowMs += 1000
  add('10.0.0.1', 'expired: current time 2026-01-01T00:01:00Z is after 2025')
  expect(log.lines.map(({ fields }) => fields['remote-addr'])).toEqual([
    ...['10.0.0.1:7', '10.0.0.1:7', '[fe80::1%lo]:7', '10.0.0.1:7'],
  ])
  expect(log.lines[0]?.message).toBe('rejected connection on peer endpoint')
  for (let caller = 0; caller < 2000; caller++) add(`caller ${caller}`, 'other')
  add('caller 1999', 'other')
  add('caller 0', 'other')
  expect(log.lines).toHaveLength(2005)
})
