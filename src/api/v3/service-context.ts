import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { LoginThrottle } from '../../platform/passwords/login-throttle.js'
import type { Log } from '../../ports/log.js'
import type { Passwords } from '../../ports/passwords.js'
import type { SnapshotOrigin } from '../../store/backend/snapshot-origin.js'
import type { Access } from './access.js'
import type { ClientVersionCounts } from './client-version-counts.js'
import type { QueuedCalls } from './concurrency/queued-calls.js'
import type { ResponseMemoryBudget } from './kv/response-memory-budget.js'
import type { FullDiskGate } from './redirect/full-disk-gate.js'
import type { MovableStreams } from './redirect/movable-streams.js'
import type { ServedMember } from './served-member.js'
import type { TokenProvider } from './tokens/token-provider.js'

/** What the services share. */
export interface ServiceContext {
  readonly member: ServedMember
  readonly access: Access
  /** Hashes the passwords of users. */
  readonly passwords: Passwords
  /** Issues and verifies auth tokens. */
  readonly tokens: TokenProvider
  /** Throttles password guessing. */
  readonly logins: LoginThrottle
  readonly clientRequests: ClientVersionCounts
  /** Largest request that may become a Raft entry, bytes (`--max-request-bytes`). */
  readonly requestBytesMax: number
  /** The memory budget of large responses. */
  readonly responseBudget: ResponseMemoryBudget
  /** Most operations in a transaction, at each level (`--max-txn-ops`). */
  readonly txnOpsMax: number
  /** The memory that the member may hold on behalf of its clients. Default: unlimited. */
  readonly memoryBudget?: MemoryBudget | undefined
  /** Both are undefined if clients are not redirected. */
  readonly movableStreams?: MovableStreams | undefined
  readonly fullDiskGate?: FullDiskGate | undefined
  /** Default: a shutdown does not end the Lock and Campaign calls. */
  readonly queuedCalls?: QueuedCalls | undefined
  /** Whether clients are not served yet, so that every call is the server's own. Default: no. */
  readonly isStarting?: () => boolean
  /** The record in a snapshot that a client downloads. Default: none. */
  readonly snapshotOrigin?: () => SnapshotOrigin
  readonly log?: Log
  /** Called when a client's defragmentation starts and when it ends. */
  readonly onDefragment?: (isRunning: boolean) => void
  /** Called with an unexpected error of a handler; the call has failed with INTERNAL. */
  readonly onError?: (error: unknown) => void
}
