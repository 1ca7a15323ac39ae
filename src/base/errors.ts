/**
 * The catalogue of operating errors. The codes are this project's and are stable. Where etcd has
 * the same error, the message is etcd's byte for byte, because official clients match on it. Our
 * own code matches on `code`.
 */

/** One kind of failure that an operator or client can encounter. */
export interface ErrorDefinition {
  /** Exact text on the wire. */
  readonly message: string
  /** gRPC status code on the wire. */
  readonly grpc: number
  /** Whether the same request may succeed later without a change. */
  readonly retryable: boolean
}

const permanent = (message: string, grpc: number): ErrorDefinition => ({
  message,
  grpc,
  retryable: false,
})
const transient = (message: string, grpc: number): ErrorDefinition => ({
  message,
  grpc,
  retryable: true,
})

export const errors = {
  EMPTY_KEY: permanent('etcdserver: key is not provided', 3),
  KEY_NOT_FOUND: permanent('etcdserver: key not found', 3),
  VALUE_PROVIDED: permanent('etcdserver: value is provided', 3),
  LEASE_PROVIDED: permanent('etcdserver: lease is provided', 3),
  TOO_MANY_OPS: permanent('etcdserver: too many operations in txn request', 3),
  /** Not an etcd error. */
  TOO_MANY_COMPARED_KEYS: permanent(
    'etcdserver: the comparisons of a txn request cover more than 1000000 keys; compare smaller ranges',
    3,
  ),
  /** Not an etcd error. */
  KEPT_VALUES_TOO_LARGE: permanent(
    'etcdserver: the values that a txn request keeps with ignore_value exceed 32 MiB; split it',
    3,
  ),
  DUPLICATE_KEY: permanent('etcdserver: duplicate key given in txn request', 3),
  INVALID_CLIENT_API_VERSION: permanent('etcdserver: invalid client api version', 3),
  INVALID_SORT_OPTION: permanent('etcdserver: invalid sort option', 3),
  COMPACTED: permanent('etcdserver: mvcc: required revision has been compacted', 11),
  FUTURE_REVISION: permanent('etcdserver: mvcc: required revision is a future revision', 11),
  /** Not an etcd error. The message that is sent names the tenant and the limit. */
  TENANT_LIMIT: permanent('etcdserver: the tenant has reached its limit', 8),
  NO_SPACE: permanent('etcdserver: mvcc: database space exceeded', 8),
  LEASE_NOT_FOUND: permanent('etcdserver: requested lease not found', 5),
  LEASE_EXISTS: permanent('etcdserver: lease already exists', 9),
  LEASE_TTL_TOO_LARGE: permanent('etcdserver: too large lease TTL', 11),
  WATCH_CANCELED: permanent('etcdserver: watch canceled', 1),
  MEMBER_EXISTS: permanent('etcdserver: member ID already exist', 9),
  /** Not an etcd error. */
  INVITE_MEMBER_ALIVE: transient(
    'etcdserver: an invite can only remove a lost member, and this member is still connected',
    9,
  ),
  PEER_URL_EXISTS: permanent('etcdserver: Peer URLs already exists', 9),
  /**
   * Sent as Unknown: etcd's own table maps it to the client-side type.
   */
  NOT_ENOUGH_STARTED_MEMBERS: permanent(
    'etcdserver: re-configuration failed due to not enough started members',
    2,
  ),
  BAD_MEMBER_URLS: permanent('etcdserver: given member URLs are invalid', 3),
  MEMBER_NOT_FOUND: permanent('etcdserver: member not found', 5),
  MEMBER_NOT_LEARNER: permanent('etcdserver: can only promote a learner member', 9),
  LEARNER_NOT_READY: transient(
    'etcdserver: can only promote a learner member which is in sync with leader',
    9,
  ),
  TOO_MANY_LEARNERS: permanent('etcdserver: too many learner members in cluster', 9),
  CLUSTER_ID_MISMATCH: permanent('etcdserver: cluster ID mismatch', 9),
  REQUEST_TOO_LARGE: permanent('etcdserver: request is too large', 3),
  /** Sent as Unknown, as NOT_ENOUGH_STARTED_MEMBERS is. */
  TOO_MANY_REQUESTS: transient('etcdserver: too many requests', 2),
  ROOT_USER_NOT_EXIST: permanent('etcdserver: root user does not exist', 9),
  ROOT_ROLE_NOT_EXIST: permanent('etcdserver: root user does not have root role', 9),
  USER_EXISTS: permanent('etcdserver: user name already exists', 9),
  USER_EMPTY: permanent('etcdserver: user name is empty', 3),
  USER_NOT_FOUND: permanent('etcdserver: user name not found', 9),
  ROLE_EXISTS: permanent('etcdserver: role name already exists', 9),
  ROLE_NOT_FOUND: permanent('etcdserver: role name not found', 9),
  ROLE_EMPTY: permanent('etcdserver: role name is empty', 3),
  AUTH_FAILED: permanent('etcdserver: authentication failed, invalid user ID or password', 3),
  /** Sent as Unknown: etcd's table has no entry for it. */
  NO_PASSWORD_USER: permanent(
    'auth: authentication failed, password was given for no password user',
    2,
  ),
  PERMISSION_NOT_GIVEN: permanent('etcdserver: permission not given', 3),
  PERMISSION_DENIED: permanent('etcdserver: permission denied', 7),
  ROLE_NOT_GRANTED: permanent('etcdserver: role is not granted to the user', 9),
  PERMISSION_NOT_GRANTED: permanent('etcdserver: permission is not granted to the role', 9),
  AUTH_NOT_ENABLED: permanent('etcdserver: authentication is not enabled', 9),
  INVALID_AUTH_TOKEN: permanent('etcdserver: invalid auth token', 16),
  INVALID_AUTH_MANAGEMENT: permanent('etcdserver: invalid auth management', 3),
  AUTH_OLD_REVISION: transient('etcdserver: revision of auth store is old', 3),
  NO_LEADER: transient('etcdserver: no leader', 14),
  NOT_LEADER: permanent('etcdserver: not leader', 9),
  LEADER_CHANGED: transient('etcdserver: leader changed', 14),
  NOT_CAPABLE: transient('etcdserver: not capable', 9),
  STOPPED: transient('etcdserver: server stopped', 14),
  TIMEOUT: transient('etcdserver: request timed out', 14),
  TIMEOUT_LEADER_FAILURE: transient(
    'etcdserver: request timed out, possibly due to previous leader failure',
    14,
  ),
  TIMEOUT_CONNECTION_LOST: transient(
    'etcdserver: request timed out, possibly due to connection lost',
    14,
  ),
  TIMEOUT_WAIT_APPLIED: transient(
    'etcdserver: request timed out, waiting for the applied index took too long',
    14,
  ),
  TIMEOUT_LEADER_TRANSFER: transient(
    'etcdserver: request timed out, leader transfer took too long',
    2,
  ),
  UNHEALTHY_CLUSTER: transient('etcdserver: unhealthy cluster', 14),
  /** Not an etcd error. etcd exits when its disk is full. */
  DISK_FULL: transient('etcdserver: the disk of this member is full; use another member', 14),
  CORRUPT: permanent('etcdserver: corrupt cluster', 15),
  LEARNER_RPC_NOT_SUPPORTED: permanent('etcdserver: rpc not supported for learner', 14),
  BAD_LEADER_TRANSFEREE: permanent('etcdserver: bad leader transferee', 9),
  WRONG_DOWNGRADE_VERSION_FORMAT: permanent('etcdserver: wrong downgrade target version format', 3),
  INVALID_DOWNGRADE_TARGET: permanent('etcdserver: invalid downgrade target version', 3),
  CLUSTER_VERSION_UNAVAILABLE: transient(
    'etcdserver: cluster version not found during downgrade',
    9,
  ),
  DOWNGRADE_IN_PROGRESS: permanent('etcdserver: cluster has a downgrade job in progress', 9),
  NO_INFLIGHT_DOWNGRADE: permanent('etcdserver: no inflight downgrade job', 9),
  /** Not an etcd error. etcd members up to 3.4 panic when they apply a downgrade entry. */
  DOWNGRADE_UNKNOWN_TO_MEMBER: permanent(
    'etcdserver: a member of etcd 3.4 or older does not survive this request, or a member ' +
      'cannot be asked for its version',
    9,
  ),
  CANCELED: transient('etcdserver: request canceled', 1),
  DEADLINE_EXCEEDED: transient('etcdserver: context deadline exceeded', 4),
  /** A leader-only lease operation reached a member that is not, or no longer, the leader. */
  NOT_PRIMARY_LESSOR: transient('not a primary lessor', 2),
  /**
   * Not an etcd error. The key-values for a large response could not be read after the write. The
   * status is not INTERNAL, after which npm's `etcd3` repeats any request.
   */
  RESPONSE_LOST: permanent('etcdserver: the request was applied, but its response was lost', 15),
  /** Not an etcd error. In etcd, v2 authentication protects no v3 call. */
  V2_ROOT_NEEDED: permanent(
    'etcdserver: permission denied: this call gives access to the v2 data, which v2 ' +
      "authentication protects; pass a v2 user with the root role to --user of this server's " +
      'etcdctl, or enable v3 authentication by starting a member with ETCD_ROOT_PASSWORD',
    7,
  ),
  /** The backend, the disk or a peer failed in a way for which etcd has no message. */
  INTERNAL: permanent('etcdserver: internal error', 13),
} as const satisfies Record<string, ErrorDefinition>

export type ErrorCode = keyof typeof errors

/** An operating error above the pure layers. Match on `code`; `message` is what clients see. */
export class DaemonError extends Error {
  override readonly name = 'DaemonError'
  readonly code: ErrorCode
  readonly grpcStatus: number
  readonly retryable: boolean

  constructor(code: ErrorCode, options?: { readonly cause?: unknown; readonly message?: string }) {
    const definition: ErrorDefinition = errors[code]
    super(
      options?.message ?? definition.message,
      options?.cause === undefined ? {} : { cause: options.cause },
    )
    this.code = code
    this.grpcStatus = definition.grpc
    this.retryable = definition.retryable
  }

  /** Wraps any other thrown value as INTERNAL. The cause is kept but never sent to a client. */
  static from(thrown: unknown): DaemonError {
    if (thrown instanceof DaemonError) return thrown
    return new DaemonError('INTERNAL', { cause: thrown })
  }
}
