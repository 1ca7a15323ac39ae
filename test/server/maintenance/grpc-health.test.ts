// Goal: the gRPC health service reports SERVING only while no cause for NOT_SERVING is active.
// Method: overlapping causes, observed through the Check method.
import { expect, test } from 'vitest'
import type { HealthState } from '../../../src/base/health-state.js'
import { HealthService } from '../../../src/net/grpc/health.js'
import { MemoryChannel } from '../../../src/net/grpc/memory-channel.js'
import { reportGrpcHealth } from '../../../src/server/maintenance/grpc-health.js'
import { HealthCheckRequest, HealthCheckResponse } from '../../../src/wire/grpc-health.js'

const CHECK = {
  path: '/grpc.health.v1.Health/Check',
  request: HealthCheckRequest,
  response: HealthCheckResponse,
}

test('defragmentation, the health state, a learner role and shutdown each cause NOT_SERVING', async () => {
  const health = new HealthService()
  const channel = new MemoryChannel({ methods: health.methods })
  const listeners: (() => void)[] = []
  const member = {
    isLearner: false,
    health: {
      state: 'healthy' as HealthState,
      shouldRedirect: true,
      onTick: (tick: () => void) => listeners.push(tick),
    },
  }
  const onDefragment = reportGrpcHealth({ member, health, log: { info: () => undefined } })
  const statusWhen = async (state: HealthState): Promise<string> => {
    member.health.state = state
    for (const listener of listeners) listener()
    return (await channel.unary(CHECK, {})).status
  }
  health.setStatus('', 'SERVING')
  onDefragment(true)
  expect(await statusWhen('healthy')).toBe('NOT_SERVING')
  onDefragment(false)
  expect(await statusWhen('healthy')).toBe('SERVING')
  expect(await statusWhen('disk_stalled')).toBe('NOT_SERVING')
  member.health.shouldRedirect = false
  expect(await statusWhen('no_leader')).toBe('SERVING')
  member.isLearner = true
  expect(await statusWhen('healthy')).toBe('NOT_SERVING')
  member.isLearner = false
  expect(await statusWhen('healthy')).toBe('SERVING')
  health.setStatus('', 'NOT_SERVING')
  expect(await statusWhen('healthy')).toBe('NOT_SERVING')
})
