/** Assembles the v3 API methods, with access control, capture and auditing. */
import { auditedMethods } from '../../api/v3/audit/audited-methods.js'
import { accessByIdentity } from '../../api/v3/auth/identity.js'
import { captureMethod } from '../../api/v3/capture/capture-service.js'
import { CaptureTap } from '../../api/v3/capture/capture-tap.js'
import type { ClientVersionCounts } from '../../api/v3/client-version-counts.js'
import type { QueuedCalls } from '../../api/v3/concurrency/queued-calls.js'
import type { ResponseMemoryBudget } from '../../api/v3/kv/response-memory-budget.js'
import type { LeaderGuard } from '../../api/v3/leader-guard.js'
import type { ServiceContext } from '../../api/v3/method.js'
import { type OverviewSource, overviewMethods } from '../../api/v3/overview/overview-service.js'
import type { FullDiskGate } from '../../api/v3/redirect/full-disk-gate.js'
import type { MovableStreams } from '../../api/v3/redirect/movable-streams.js'
import { serviceMethods } from '../../api/v3/services.js'
import type { TokenProvider } from '../../api/v3/tokens/token-provider.js'
import { checkWatchPermission } from '../../api/v3/watch/watch-permissions.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { ServerConfig } from '../../config/server-config.js'
import type { Member } from '../../member/member.js'
import type { HealthService } from '../../net/grpc/health.js'
import type { LoginThrottle } from '../../platform/passwords/login-throttle.js'
import type { Clock } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import type { Passwords } from '../../ports/passwords.js'
import type { RpcMethod } from '../../ports/rpc.js'
import type { AuditLog } from '../auth/audit-log.js'
import { snapshotOriginOf } from '../bootstrap/saved-history-id.js'
import { reportGrpcHealth } from '../maintenance/grpc-health.js'

interface V3Parts {
  readonly config: ServerConfig
  readonly member: Member
  readonly guard: LeaderGuard
  readonly tokens: TokenProvider
  readonly passwords: Passwords
  readonly logins: LoginThrottle
  readonly clientRequests: ClientVersionCounts
  readonly answers: ResponseMemoryBudget
  readonly memoryBudget: MemoryBudget
  readonly health: HealthService
  readonly log: Log
  readonly overview: OverviewSource
  readonly clock: Clock
  /** Undefined if auditing is disabled. */
  readonly audit: AuditLog | undefined
  readonly movableStreams: MovableStreams | undefined
  readonly fullDiskGate: FullDiskGate | undefined
  readonly queuedCalls: QueuedCalls
  readonly isStarting: () => boolean
  readonly onError: (error: unknown) => void
}

export function v3Methods(parts: V3Parts): readonly RpcMethod[] {
  const { config, member, guard, tokens, logins, health, log, clock } = parts
  const nowMs = (): number => clock.monotonicMs()
  const hasCertificateNames = config.clientTls.certAuth
  const onDefragment = reportGrpcHealth({ member, health, log })
  const context: ServiceContext = {
    member,
    tokens,
    logins,
    log,
    passwords: parts.passwords,
    access: accessByIdentity({ member, tokens, hasCertificateNames, log }),
    clientRequests: parts.clientRequests,
    responseBudget: parts.answers,
    memoryBudget: parts.memoryBudget,
    requestBytesMax: config.requestBytesMax,
    txnOpsMax: config.transactionOperationsMax,
    movableStreams: parts.movableStreams,
    fullDiskGate: parts.fullDiskGate,
    queuedCalls: parts.queuedCalls,
    isStarting: parts.isStarting,
    snapshotOrigin: () => snapshotOriginOf(member.membership.clusterId, config.dataDir),
    onError: parts.onError,
    ...(config.stopGrpcOnDefragmentation ? { onDefragment } : {}),
  }
  const tap = new CaptureTap({ member, nowMs })
  const methods = [
    ...serviceMethods(context, guard),
    ...overviewMethods(context, parts.overview),
    captureMethod(context, tap, parts.memoryBudget),
  ]
  return tap.wrap(maybeAudited(methods, context, { ...parts, nowMs }))
}

function maybeAudited(
  methods: readonly RpcMethod[],
  context: ServiceContext,
  { config, audit, nowMs }: Pick<V3Parts, 'config' | 'audit'> & { readonly nowMs: () => number },
): readonly RpcMethod[] {
  if (audit === undefined) return methods
  return auditedMethods(methods, {
    level: config.audit.level,
    access: context.access,
    nowMs,
    write: audit.write,
    isBlocked: () => audit.isBlocked,
    checkWatchPermission: (call, request, done) =>
      checkWatchPermission(context, call, request, done),
  })
}
