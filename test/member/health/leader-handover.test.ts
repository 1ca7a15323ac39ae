// Goal: a leader that is low on space chooses its successor by what it knows of the followers' disks. Method: member 1
// of three, with fake parts.
import { expect, test, vi } from 'vitest'
import { memberId, NO_MEMBER } from '../../../src/base/ids.js'
import { LeaderHandover } from '../../../src/member/health/leader-handover.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { optionsWith } from '../options-with.js'

test.each([
  ['unknown', 'ample', [3n]],
  ['low', 'unknown', [3n]],
  ['low', 'low', []],
  ['ample', 'ample', [3n]],
] as const)('with followers of %s and %s space, it hands over to %s', (second, third, targets) => {
  const start = vi.fn()
  const progress = new Map([2n, 3n].map((id) => [memberId(id), { isLearner: false, match: 1 }]))
  const handover = new LeaderHandover(
    optionsWith<ConstructorParameters<typeof LeaderHandover>[0]>({
      id: memberId(1n),
      log: new MemoryLog(),
      network: { activeSinceMs: () => 0 },
      node: { committed: 1, status: () => ({ leadTransferee: NO_MEMBER, progress }) } as never,
      settings: { electionTimeoutMs: 1000 },
      storage: {},
      leadership: { isLeader: true },
      health: { isDiskBehindQuorum: false, isDiskHung: false },
      slowDisk: { tick: () => false },
      space: { isLow: true, spaceOf: (id) => (id === 2n ? second : third) },
      priorities: { compare: (a, b) => (second === 'ample' ? Number(b - a) : Number(a - b)) },
      transfer: { start },
    }),
  )
  handover.tick(0)
  expect(start.mock.calls.map(([target]) => target)).toEqual(targets)
})
