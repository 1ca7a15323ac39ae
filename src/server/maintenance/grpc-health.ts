import type { Member } from '../../member/member.js'
import type { HealthService } from '../../net/grpc/health.js'
import type { Log } from '../../ports/log.js'

interface Parts {
  readonly member: {
    readonly isLearner: boolean
    readonly health: Pick<Member['health'], 'onTick' | 'shouldRedirect' | 'state'>
  }
  readonly health: Pick<HealthService, 'setSuspended'>
  readonly log: Pick<Log, 'info'>
}

/**
 * Makes the gRPC health service report NOT_SERVING while the member is a learner, or is unhealthy
 * and others may be able to serve. Health-checking clients then send it nothing, not even
 * serializable reads. The returned function does the same for a defragmentation.
 */
export function reportGrpcHealth({ member, health, log }: Parts): (isRunning: boolean) => void {
  let isDefragmenting = false
  let reported = 'healthy'
  const update = (): void => {
    const otherwise = member.isLearner ? 'learner' : 'healthy'
    const state = member.health.shouldRedirect ? member.health.state : otherwise
    const reason = isDefragmenting ? 'defrag is active' : state
    if (reason === reported) return
    reported = reason
    const fields = reason === 'healthy' ? { status: 'SERVING' } : { status: 'NOT_SERVING', reason }
    log.info('grpc service status changed', { service: '', ...fields })
    health.setSuspended(reason !== 'healthy')
  }
  update()
  member.health.onTick(update)
  return (isRunning) => {
    isDefragmenting = isRunning
    update()
  }
}
