/**
 * What the methods need that etcd decides before it handles them, by what the member knows at that
 * moment. The others are decided while they are handled, once the member is in step
 * (src/api/v3/permission.ts), or need nothing.
 */
import type { GuardedRequest } from '../../core/auth/authorise.js'
import type { AlarmRequest, LeaseTimeToLiveRequest, MemberAddRequest } from '../../wire/rpc.js'
import { arePeerUrls } from './peer-urls.js'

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
/** What is not of etcd. */
const OWN: Readonly<Record<string, GuardedRequest>> = {
  '/capturepb.Capture/Calls': ANY_ADMIN,
  '/overviewpb.Overview/History': ANY_USER,
  '/overviewpb.Overview/Revisions': ANY_USER,
  '/overviewpb.Overview/SlowRequests': ANY_ADMIN,
}

/** undefined = nothing is asked of the caller yet. `request` is the method's own. */
export function neededBefore(path: string, request: unknown): GuardedRequest | undefined {
  if (!path.startsWith(PACKAGE)) return OWN[path]
  const name = path.slice(PACKAGE.length)
  if (name === 'Maintenance/Alarm') return { operation: 'alarm', request: request as AlarmRequest }
  if (name === 'Lease/LeaseTimeToLive')
    return { operation: 'leaseTimeToLive', request: request as LeaseTimeToLiveRequest }
  // Invalid peer URLs are refused with that error, before the rights are checked.
  if (name === 'Cluster/MemberAdd')
    return arePeerUrls((request as MemberAddRequest).peerURLs) ? ANY_ADMIN : undefined
  return FIXED[name]
}
