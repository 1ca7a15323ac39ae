// Goal: periodic compaction keeps all the history that its flag names. Method: a fake clock, and a member whose revision is
// the time in milliseconds.
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Member } from '../../../src/member/member.js'
import { AutoCompactor } from '../../../src/server/maintenance/auto-compactor.js'
import { CompactionRequest } from '../../../src/wire/rpc.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

test.each([
  1005, 60_000, 3_600_000, 9_100_000,
])('a retention of %i ms is kept in full', (retentionMs) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const keptMs: number[] = []
  const member = {
    isLeader: true,
    get currentRevision() {
      return Date.now()
    },
    propose: (_operation: string, encoded: Uint8Array) =>
      keptMs.push(Date.now() - CompactionRequest.decode(encoded).revision),
  } as unknown as Member
  const compactor = new AutoCompactor(member, { kind: 'periodic', retentionMs }, new MemoryLog())
  vi.advanceTimersByTime(3.05 * retentionMs)
  compactor.stop()
  expect(keptMs.length).toBeGreaterThanOrEqual(3)
  expect(Math.min(...keptMs)).toBeGreaterThanOrEqual(retentionMs)
  expect(Math.max(...keptMs)).toBeLessThan(1.05 * retentionMs)
})
