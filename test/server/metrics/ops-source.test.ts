// Goal: probes are cheap, and a member that is still starting logs no warnings about its readiness.
// Method: call the source of the metrics port directly.
import { expect, test, vi } from 'vitest'
import { Metrics } from '../../../src/api/ops/metrics.js'
import type { Member } from '../../../src/member/member.js'
import { createEarlyOpsSource } from '../../../src/server/metrics/ops-source.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { openFixture, put } from '../../store/backend/store-fixture.js'

test('a failed readiness check is a warning unless every start fails it', () => {
  const levels: string[] = []
  const log = Object.assign(new MemoryLog(), {
    info: () => levels.push('info'),
    warn: () => levels.push('warn'),
  })
  const source = createEarlyOpsSource({ currentMember: () => undefined }, new Metrics(), log)
  source.onChecked('readyz', 'data_corruption', false)
  // A join: no member yet, a learner that has caught up, a voter, and later a lost quorum.
  for (const [canRead, isVoter] of [
    [false, true],
    [true, false],
    [true, true],
    [false, true],
  ] as const) {
    source.onChecked('readyz', 'linearizable_read', canRead)
    source.onChecked('readyz', 'non_learner', isVoter)
  }
  expect(levels).toEqual(['warn', 'info', 'info', 'warn'])
})

test('a probe reads the key index, and not the value of the first key', async () => {
  const { backend, store } = await openFixture()
  put(store, 'a', 'value')
  const [getRow, range] = [vi.spyOn(backend.rows, 'getRow'), vi.spyOn(store, 'rangeWithin')]
  const currentMember = () => ({ store, isServing: true }) as Member
  const source = createEarlyOpsSource({ currentMember }, new Metrics(), new MemoryLog())
  await source.probeRead('serializable')
  expect(range).toHaveReturnedWith(expect.objectContaining({ count: 1 }))
  expect(getRow).not.toHaveBeenCalled()
})
