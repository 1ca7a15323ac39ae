import type { Member } from '../../member/member.js'
import type { HealthService } from '../../net/grpc/health.js'
import type { Log } from '../../ports/log.js'

interface Parts {
  readonly member: { readonly health: Pick<Member['health'], 'onTick' | 'state'> }
  readonly health: Pick<HealthService, 'setSuspended'>
  readonly log: Pick<Log, 'info'>
}

/**
 * Makes the gRPC health service report NOT_SERVING while the member is unhealthy, so that
 * health-checking clients fail over. The returned function does the same for a defragmentation.
 */
export function reportGrpcHealth({ member, health, log }: Parts): (isRunning: boolean) => void {
  let isDefragmenting = false
  let reported = 'healthy'
  const update = (): void => {
    const reason = isDefragmenting ? 'defrag is active' : member.health.state
    if (reason === reported) return
    reported = reason
    const fields = reason === 'healthy' ? { status: 'SERVING' } : { status: 'NOT_SERVING', reason }
    log.info('grpc service status changed', { service: '', ...fields })
    health.setSuspended(reason !== 'healthy')
  }
  member.health.onTick(update)
  return (isRunning) => {
    isDefragmenting = isRunning
    update()
  }
}
