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
  const source = createEarlyOpsSource(() => undefined, new Metrics(), log)
  source.onChecked('readyz', 'data_corruption', false)
  for (const isHealthy of [false, true, false])
    source.onChecked('readyz', 'linearizable_read', isHealthy)
  expect(levels).toEqual(['warn', 'info', 'warn'])
})
