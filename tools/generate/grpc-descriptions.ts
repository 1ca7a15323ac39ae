/**
 * Descriptions for docs/reference/grpc-api.md, for the definitions that have no comment in proto/.
 * The generator fails if a service, method or field has neither.
 */

/** By name without the package. */
export const DESCRIPTIONS: Readonly<Record<string, string>> = {
  KV: 'Reads, writes and deletes keys.',
  'KV.Range': 'Reads one key or a range of keys, at the current or an earlier revision.',
  'KV.RangeStream':
    'Reads a range at one revision and returns it in several messages. Custom sort orders and revision filters are not supported.',
  'KV.Put': 'Stores a value under a key, which creates a new revision.',
  'KV.DeleteRange': 'Deletes one key or a range of keys in a single revision.',
  'KV.Txn': 'Evaluates comparisons and then runs one of two lists of operations, all atomically.',
  'KV.Compact':
    'Discards the history before a revision, so that earlier revisions can no longer be read or watched.',
  Watch: 'Streams changes of keys.',
  'Watch.Watch':
    'Opens a stream on which the client creates and cancels any number of watches and receives their events.',
  Lease: 'Manages leases, which delete their keys when they expire.',
  'Lease.LeaseGrant': 'Creates a lease that expires unless it is renewed within its TTL.',
  'Lease.LeaseRevoke': 'Deletes a lease and all keys attached to it.',
  'Lease.LeaseKeepAlive':
    'Renews the lease named in each request, and sends one response per request.',
  'Lease.LeaseTimeToLive': 'Returns the remaining TTL of a lease, and optionally its keys.',
  'Lease.LeaseLeases': 'Lists the IDs of all leases.',
  Cluster: 'Changes and lists the members of the cluster.',
  'Cluster.MemberAdd': 'Adds a voting member or a learner to the cluster configuration.',
  'Cluster.MemberRemove': 'Removes a member from the cluster permanently.',
  'Cluster.MemberUpdate': 'Replaces the peer URLs of a member.',
  'Cluster.MemberList': 'Lists all members, including learners.',
  'Cluster.MemberPromote':
    'Makes a learner a voting member, provided that it has caught up with the leader.',
  Maintenance: 'Reports status and runs administrative tasks.',
  'Maintenance.Alarm': 'Lists, raises or clears alarms.',
  'Maintenance.Status':
    'Returns the version, backend size and Raft state of the member that receives the request.',
  'Maintenance.Defragment':
    'Reclaims unused space in the backend of the member that receives the request.',
  'Maintenance.Hash':
    "Returns a checksum of the member's backend. To compare members, use `HashKV`.",
  'Maintenance.HashKV':
    'Returns a checksum of the key history up to a revision, for comparing the data of members.',
  'Maintenance.Snapshot':
    "Streams a snapshot of the member's backend in etcd's database format, for use as a backup.",
  'Maintenance.MoveLeader':
    'Transfers leadership to another voting member. Send it to the current leader.',
  'Maintenance.Downgrade':
    'Validates, starts or cancels a downgrade of the cluster version by one minor version.',
  Auth: 'Manages authentication, users and roles.',
  'Auth.AuthEnable': 'Enables authentication, which requires a user `root` with the role `root`.',
  'Auth.AuthDisable': 'Disables authentication and keeps the users and roles.',
  'Auth.AuthStatus': 'Reports whether authentication is enabled.',
  'Auth.Authenticate': 'Checks a user name and password, and returns a token for later requests.',
  'Auth.UserAdd': 'Creates a user without roles.',
  'Auth.UserGet': 'Returns the roles of a user.',
  'Auth.UserList': 'Lists the names of all users.',
  'Auth.UserDelete': 'Deletes a user.',
  'Auth.UserChangePassword': 'Replaces the password of a user.',
  'Auth.UserGrantRole': 'Grants a role to a user.',
  'Auth.UserRevokeRole': 'Revokes a role from a user.',
  'Auth.RoleAdd': 'Creates a role without permissions.',
  'Auth.RoleGet': 'Returns the permissions of a role.',
  'Auth.RoleList': 'Lists the names of all roles.',
  'Auth.RoleDelete': 'Deletes a role and revokes it from all users.',
  'Auth.RoleGrantPermission': 'Grants a role read or write access to a key or a range.',
  'Auth.RoleRevokePermission':
    'Revokes the permission that a role has for exactly this key or range.',
  'ResponseHeader.cluster_id': 'ID of the cluster.',
  'ResponseHeader.member_id': 'ID of the member that responded.',
  'ResponseHeader.revision': 'Revision of the MVCC store when the request was processed.',
  'ResponseHeader.raft_term': "The member's current Raft term.",
  'KeyValue.key': 'The key, which is never empty.',
  'KeyValue.create_revision': 'Revision that created the key.',
  'KeyValue.mod_revision': 'Revision of the last write to the key.',
  'KeyValue.version': 'Number of writes since the key was created, starting at 1.',
  'KeyValue.value': 'The value.',
  'KeyValue.lease': 'Lease that the key is attached to. 0: none.',
  'Event.type': 'Whether the key was written or deleted.',
  'Event.kv': 'The key after the change. For a deletion, only `key` and `mod_revision` are set.',
  'Event.prev_kv': 'The key before the change, if the watch requested it.',
  'RangeRequest.limit': 'Maximum number of keys to return. 0: no limit.',
  'RangeRequest.revision': 'Revision to read at. 0: the current revision.',
  'RangeRequest.sort_order': 'Sort direction. By default, keys are returned in ascending order.',
  'RangeRequest.sort_target': 'Field to sort by.',
  'RangeRequest.serializable':
    "Read the member's local state without contacting the leader. The result may be stale. By default, reads are linearizable.",
  'RangeRequest.keys_only': 'Omit the values.',
  'RangeRequest.count_only': 'Return only `count`.',
  'RangeRequest.min_mod_revision': 'Omit keys last written before this revision. 0: no filter.',
  'RangeRequest.max_mod_revision': 'Omit keys last written after this revision. 0: no filter.',
  'RangeRequest.min_create_revision': 'Omit keys created before this revision. 0: no filter.',
  'RangeRequest.max_create_revision': 'Omit keys created after this revision. 0: no filter.',
  'RangeResponse.kvs': 'The matching keys.',
  'RangeResponse.more': 'Whether `limit` truncated the result.',
  'RangeResponse.count':
    'Number of keys in the range, regardless of `limit` and the revision filters.',
  'RangeStreamResponse.range_response':
    'The next chunk of the result. Only the last chunk has a header.',
  'PutRequest.key': 'The key, which must not be empty.',
  'PutRequest.value': 'The value.',
  'PutRequest.lease':
    'Lease to attach the key to. 0: none, which also detaches the key from its current lease.',
  'PutRequest.prev_kv': 'Return the key as it was before the write.',
  'PutRequest.ignore_value':
    'Keep the current value. The key must exist, and `value` must be empty.',
  'PutRequest.ignore_lease': 'Keep the current lease. The key must exist, and `lease` must be 0.',
  'PutResponse.prev_kv': 'The key before the write, if it existed and was requested.',
  'DeleteRangeRequest.prev_kv': 'Return the deleted keys.',
  'DeleteRangeResponse.deleted': 'Number of keys deleted.',
  'DeleteRangeResponse.prev_kvs': 'The deleted keys, if requested.',
  RequestOp: 'One operation of a transaction.',
  'RequestOp.request_range': 'A read.',
  'RequestOp.request_put': 'A write.',
  'RequestOp.request_delete_range': 'A deletion.',
  'RequestOp.request_txn': 'A nested transaction.',
  'ResponseOp.response_range': 'Result of a read.',
  'ResponseOp.response_put': 'Result of a write.',
  'ResponseOp.response_delete_range': 'Result of a deletion.',
  'ResponseOp.response_txn': 'Result of a nested transaction.',
  Compare:
    'A condition of a transaction. For a key that does not exist, the version, revisions and lease count as 0, and any comparison of the value is false.',
  'Compare.result': 'The operator. Its left operand is the stored field.',
  'Compare.target': 'The stored field to compare.',
  'Compare.version': 'Right operand for the target `VERSION`.',
  'Compare.create_revision': 'Right operand for the target `CREATE`.',
  'Compare.mod_revision': 'Right operand for the target `MOD`.',
  'Compare.value': 'Right operand for the target `VALUE`.',
  'Compare.lease': 'Right operand for the target `LEASE`.',
  'Compare.range_end':
    'If set, the condition must be true for every key in the [range](#key-ranges).',
  'TxnRequest.compare': 'Conditions that must all be true. An empty list counts as true.',
  'TxnRequest.success':
    'Operations to run if the conditions are true. They may write each key only once.',
  'TxnRequest.failure': 'Operations to run otherwise, with the same restriction.',
  'TxnResponse.succeeded': 'Whether the conditions were true.',
  'TxnResponse.responses': 'One result for each operation that ran, in order.',
  'CompactionRequest.revision': 'Oldest revision that remains readable.',
  'CompactionRequest.physical':
    'Respond only after the old revisions have been removed from the backend.',
  'HashKVRequest.revision': 'Last revision to include. 0: the current revision.',
  'HashKVResponse.hash':
    'The checksum. It is comparable between members that report the same two revisions.',
  'HashKVResponse.compact_revision': 'Revision of the last compaction.',
  'HashKVResponse.hash_revision': 'Last revision included.',
  'HashResponse.hash': 'The checksum.',
  'SnapshotResponse.remaining_bytes': 'Bytes of the database that follow this chunk.',
  'SnapshotResponse.blob':
    'The next chunk. The last message holds the SHA-256 checksum of the database.',
  'SnapshotResponse.version': 'Storage version of the snapshot.',
  'WatchRequest.create_request': 'Creates a watch on this stream.',
  'WatchRequest.cancel_request': 'Cancels a watch.',
  'WatchRequest.progress_request':
    'Requests a progress notification for the whole stream. It is sent only if all watches on the stream have caught up.',
  'WatchCreateRequest.start_revision': 'First revision to deliver. 0: the next revision.',
  'WatchCreateRequest.progress_notify':
    'While there are no events, send the current revision at every `--watch-progress-notify-interval`.',
  'WatchCreateRequest.filters': 'Event types to omit.',
  'WatchCreateRequest.prev_kv':
    'Include the previous state of the key in each event, unless it has been compacted.',
  'WatchCreateRequest.watch_id':
    'ID for the watch, unique on this stream. 0: the server assigns one.',
  'WatchCreateRequest.fragment':
    'Allow the server to split a large response into several messages.',
  'WatchCancelRequest.watch_id': 'ID of the watch to cancel.',
  'WatchResponse.watch_id':
    'ID of the watch. -1 in the response to a progress request or to a rejected create request.',
  'WatchResponse.created':
    'Marks the response to a create request. If the request was rejected, `canceled` is also set.',
  'WatchResponse.canceled': 'The watch has ended and delivers no more events.',
  'WatchResponse.compact_revision':
    'Set if the watch was canceled because it needs compacted revisions. This is the oldest revision that can still be watched.',
  'WatchResponse.cancel_reason': 'Why the server canceled or rejected the watch.',
  'WatchResponse.fragment': 'The response continues in the next message.',
  'WatchResponse.events': 'The changes, in revision order.',
  'LeaseGrantRequest.TTL':
    'TTL in seconds. The server raises a TTL below its minimum, which is 2 with the default election timeout.',
  'LeaseGrantRequest.ID': 'ID for the lease. 0: the server assigns one.',
  'LeaseGrantResponse.ID': 'ID of the lease.',
  'LeaseGrantResponse.TTL': 'The granted TTL in seconds.',
  'LeaseGrantResponse.error': 'Unused. Failures are reported as a gRPC status.',
  'LeaseRevokeRequest.ID': 'ID of the lease.',
  'LeaseKeepAliveRequest.ID': 'ID of the lease.',
  'LeaseKeepAliveResponse.ID': 'ID of the lease.',
  'LeaseKeepAliveResponse.TTL':
    'The new TTL in seconds. 0: the lease has expired or does not exist.',
  'LeaseTimeToLiveRequest.ID': 'ID of the lease.',
  'LeaseTimeToLiveRequest.keys': 'Also return the attached keys.',
  'LeaseTimeToLiveResponse.ID': 'ID of the lease.',
  'LeaseTimeToLiveResponse.TTL': 'Remaining seconds. -1: the lease has expired or does not exist.',
  'LeaseTimeToLiveResponse.grantedTTL': 'The TTL that the lease was granted with.',
  'LeaseTimeToLiveResponse.keys': 'The attached keys, if requested.',
  'LeaseStatus.ID': 'ID of the lease.',
  'LeaseLeasesResponse.leases': 'All leases.',
  'Member.ID': 'ID of the member.',
  'Member.name': 'Name of the member. Empty until it has started.',
  'Member.clientURLs': 'URLs that the member advertises to clients. Empty until it has started.',
  'MemberAddRequest.isLearner': 'Add the member as a learner, which does not vote.',
  'MemberAddResponse.member': 'The new member, with its ID.',
  'MemberRemoveRequest.ID': 'ID of the member.',
  'MemberUpdateRequest.ID': 'ID of the member.',
  'MemberPromoteRequest.ID': 'ID of the learner.',
  'MemberListRequest.linearizable':
    'Catch up with the leader before responding. By default, the member returns its local view.',
  'MoveLeaderRequest.targetID': 'ID of the member that should become the leader.',
  'AlarmRequest.action': 'Whether to list, raise or clear.',
  'AlarmRequest.memberID': 'Member for which to raise or clear the alarm.',
  'AlarmRequest.alarm': 'Type of the alarm. With `GET`, `NONE` lists all types.',
  'AlarmMember.memberID': 'Member that the alarm is about.',
  'AlarmMember.alarm': 'Type of the alarm.',
  'AlarmResponse.alarms': 'The alarms that were listed, raised or cleared.',
  AlarmType:
    '`NOSPACE`: a backend has exceeded its quota. `CORRUPT`: the data of the members differ.',
  'DowngradeRequest.action': 'Whether to validate, start or cancel the downgrade.',
  'DowngradeRequest.version': 'Target version, such as `3.6`.',
  'DowngradeResponse.version': 'The current cluster version.',
  'StatusResponse.version': 'The etcd version that the member reports.',
  'StatusResponse.dbSize':
    '`dbSizeInUse` plus the compacted revisions that are still on disk, in bytes. See [Backend size](../operate/maintenance.md#backend-size).',
  'StatusResponse.leader': 'ID of the leader. 0: the member knows no leader.',
  'StatusResponse.raftIndex': "The member's commit index.",
  'StatusResponse.raftTerm': "The member's current Raft term.",
  'StatusResponse.raftAppliedIndex': 'Index of the last entry that the member has applied.',
  'StatusResponse.errors': 'Active alarms, and `etcdserver: no leader` if there is no leader.',
  'StatusResponse.dbSizeInUse':
    'Size of the data that no compaction has discarded. The quota applies to it.',
  'StatusResponse.storageVersion':
    'The [storage version](etcdutl.md#storage-version) of the backend.',
  'StatusResponse.dbSizeQuota': 'The backend quota in bytes.',
  'StatusResponse.downgradeInfo': 'State of a downgrade.',
  'DowngradeInfo.enabled': 'Whether a downgrade is in progress.',
  'DowngradeInfo.targetVersion': 'Target version of the downgrade.',
  'AuthenticateRequest.name': 'Name of the user.',
  'AuthenticateResponse.token': 'Send this as [request metadata](#request-metadata).',
  'AuthUserAddRequest.name': 'Name of the user.',
  'AuthUserAddRequest.options': 'Options for the new user.',
  'UserAddOptions.no_password':
    'Create a user who can authenticate only with a client certificate.',
  'AuthUserGetRequest.name': 'Name of the user.',
  'AuthUserDeleteRequest.name': 'Name of the user.',
  'AuthUserChangePasswordRequest.name': 'Name of the user.',
  'AuthUserGrantRoleRequest.user': 'Name of the user.',
  'AuthUserRevokeRoleRequest.name': 'Name of the user.',
  'AuthRoleAddRequest.name': 'Name of the role.',
  'AuthRoleGrantPermissionRequest.name': 'Name of the role.',
  'AuthRoleGrantPermissionRequest.perm': 'The permission to grant.',
  'Permission.permType': 'The kind of access.',
  'AuthStatusResponse.enabled': 'Whether authentication is enabled.',
  'AuthStatusResponse.authRevision':
    'A counter that increases when users, roles or permissions change.',
  'AuthUserGetResponse.roles': 'Roles granted to the user.',
  'AuthRoleGetResponse.perm': 'Permissions of the role.',
  'AuthRoleListResponse.roles': 'Names of all roles.',
  'AuthUserListResponse.users': 'Names of all users.',
}

/** By field name, for fields that mean the same in every message without an entry above. */
export const COMMON_FIELDS: Readonly<Record<string, string>> = {
  header: 'The response header.',
  key: 'The key, or the first key of the range.',
  range_end: 'End of the [key range](#key-ranges). Empty: only `key`.',
  members: 'All members of the cluster.',
  peerURLs: 'URLs on which the other members reach the member.',
  isLearner: 'Whether the member is a learner, which does not vote.',
  role: 'Name of the role.',
  password: 'The password in plain text.',
  hashedPassword: 'Internal: the member replaces it with the hash of `password`. Leave it empty.',
}
