import type { Member } from '../../member/member.js'
import type { HealthService } from '../../net/grpc/health.js'
import type { Log } from '../../ports/log.js'

interface Parts {
  readonly member: { readonly life: Pick<Member['life'], 'isStopped'> }
  readonly health: Pick<HealthService, 'setStatus'>
  readonly log: Pick<Log, 'info'>
}

/**
 * Sets the gRPC health status to NOT_SERVING during a requested defragmentation, so that
 * health-checking clients fail over. A member that is shutting down stays NOT_SERVING.
 */
export function defragmentationHealth({ member, health, log }: Parts) {
  return (isRunning: boolean): void => {
    if (member.life.isStopped) return
    const status = isRunning ? 'NOT_SERVING' : 'SERVING'
    const reason = isRunning ? { reason: 'defrag is active' } : {}
    log.info('grpc service status changed', { service: '', status, ...reason })
    health.setStatus('', status)
  }
}
