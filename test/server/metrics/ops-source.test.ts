// Goal: a member that is still starting logs no warnings about its readiness. Method: check results are reported to the source
// of the metrics port.
import { expect, test } from 'vitest'
import { Metrics } from '../../../src/api/ops/metrics.js'
import { createEarlyOpsSource } from '../../../src/server/metrics/ops-source.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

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
