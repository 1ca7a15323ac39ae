/**
 * The permissions that etcd checks before it handles a method, against the member's current auth
 * state. Other methods are authorized by their handlers, or need no permission.
 */
import { parseServerUrls } from '../../../base/net/server-url.js'
import type { GuardedRequest } from '../../../core/auth/authorize.js'
import type { AlarmRequest, LeaseTimeToLiveRequest, MemberAddRequest } from '../../../wire/rpc.js'

const ANY_USER: GuardedRequest = { operation: 'any-user' }
const ANY_ADMIN: GuardedRequest = { operation: 'any-admin' }

const FIXED: Readonly<Record<string, GuardedRequest>> = {
  'KV/Compact': ANY_ADMIN,
  'Lease/LeaseGrant': ANY_USER,
  'Lease/LeaseRevoke': ANY_USER,
  'Lease/LeaseLeases': { operation: 'leaseLeases' },
  'Cluster/MemberRemove': ANY_ADMIN,
  'Cluster/MemberUpdate': ANY_ADMIN,
  'Cluster/MemberPromote': ANY_ADMIN,
  'Cluster/MemberList': ANY_USER,
  'Maintenance/Status': ANY_USER,
  'Maintenance/Defragment': ANY_ADMIN,
  'Maintenance/Hash': ANY_ADMIN,
  'Maintenance/HashKV': ANY_ADMIN,
  'Maintenance/Snapshot': ANY_ADMIN,
  'Maintenance/MoveLeader': ANY_ADMIN,
  'Maintenance/Downgrade': ANY_ADMIN,
}

const PACKAGE = '/etcdserverpb.'
/** Methods that etcd does not have. */
const EXTENSIONS: Readonly<Record<string, GuardedRequest>> = {
  '/capturepb.Capture/Calls': ANY_ADMIN,
  '/overviewpb.Overview/Clients': ANY_ADMIN,
  '/overviewpb.Overview/History': ANY_USER,
  '/overviewpb.Overview/Metrics': ANY_USER,
  '/overviewpb.Overview/Revisions': ANY_USER,
  '/overviewpb.Overview/Settings': ANY_ADMIN,
  '/overviewpb.Overview/SlowRequests': ANY_ADMIN,
  '/overviewpb.Overview/Throttle': ANY_ADMIN,
}

/** The permission to check before the handler runs; `undefined` if there is none. */
export function requiredPermission(path: string, request: unknown): GuardedRequest | undefined {
  if (!path.startsWith(PACKAGE)) return EXTENSIONS[path]
  const name = path.slice(PACKAGE.length)
  if (name === 'Maintenance/Alarm') return { operation: 'alarm', request: request as AlarmRequest }
  if (name === 'Lease/LeaseTimeToLive')
    return { operation: 'leaseTimeToLive', request: request as LeaseTimeToLiveRequest }
  // Invalid peer URLs are rejected with their own error before permissions are checked.
  if (name === 'Cluster/MemberAdd')
    return parseServerUrls((request as MemberAddRequest).peerURLs).kind === 'value'
      ? ANY_ADMIN
      : undefined
  return FIXED[name]
}
