/** The metric families, under the names that etcd's dashboards and alerts use. */

export type Family =
  | {
      readonly type: 'counter' | 'gauge'
      readonly labels?: readonly string[]
      readonly help: string
    }
  | {
      readonly type: 'histogram'
      readonly labels?: readonly string[]
      readonly help: string
      readonly buckets: readonly number[]
    }

/** `count` bucket bounds that start at `first` and double. */
const doubling = (first: number, count: number): number[] =>
  Array.from({ length: count }, (_, at) => first * 2 ** at)

const counter = (help: string, labels: readonly string[] = []): Family => ({
  type: 'counter',
  help,
  labels,
})
const gauge = (help: string, labels: readonly string[] = []): Family => ({
  type: 'gauge',
  help,
  labels,
})
const histogram = (
  help: string,
  first: number,
  count: number,
  labels: readonly string[] = [],
): Family => ({
  type: 'histogram',
  help,
  labels,
  buckets: doubling(first, count),
})

/** etcd's metric families by name. Histograms are in seconds unless the name says otherwise. */
export const FAMILIES = {
  etcd_server_has_leader: gauge('Whether or not a leader exists. 1 is existence, 0 is not.'),
  etcd_server_is_leader: gauge('Whether or not this member is a leader. 1 if is, 0 otherwise.'),
  etcd_server_is_learner: gauge('Whether or not this member is a learner. 1 if is, 0 otherwise.'),
  etcd_server_id: gauge(
    "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.",
    ['server_id'],
  ),
  etcd_server_version: gauge(
    "Which version is running. 1 for 'server_version' label with current version.",
    ['server_version'],
  ),
  etcd_server_release: gauge(
    'The release of etcd-server that is running. 1 for the label with its number.',
    ['release'],
  ),
  etcd_server_feature_enabled: gauge(
    'Whether or not a feature is enabled. 1 is enabled, 0 is not.',
    ['name', 'stage'],
  ),
  etcd_server_go_version: gauge(
    'Which runtime the server is running with. 1 for the label with its version.',
    ['server_go_version'],
  ),
  etcd_server_authentications_total: counter(
    'Login attempts by outcome: success, failure, or refused without a password check.',
    ['outcome'],
  ),
  etcd_server_authentications_delayed_total: counter(
    'Login attempts that were delayed because of earlier wrong passwords.',
  ),
  etcd_server_memory_pressure: gauge(
    '1 while writes that add data are rejected for lack of memory.',
  ),
  etcd_server_memory_budget_bytes: gauge('Memory that the member may hold for its clients.'),
  etcd_server_memory_reserved_bytes: gauge('Memory reserved from the memory budget.', ['use']),
  etcd_server_memory_rejections_total: counter(
    'Requests and connections that were rejected because the memory budget was exhausted.',
    ['use'],
  ),
  etcd_server_client_threads: gauge('Client threads that are running.'),
  etcd_server_client_threads_automatic: gauge(
    'Client threads that --client-threads=-1 would start with these cores and limits.',
  ),
  etcd_server_client_throttles: gauge('Users and hosts that are throttled.'),
  etcd_server_main_thread_utilization: gauge(
    'Fraction of the last 30 seconds in which the main thread was busy. 0 right after a start.',
  ),
  etcd_server_audit_lines_lost_total: counter('Audit log lines that could not be written.'),
  etcd_server_trace_spans_total: counter(
    'Spans that were exported, or dropped because the trace collector was unreachable or slow.',
    ['outcome'],
  ),
  etcd_server_backups_total: counter('Automatic backups made by this member, by outcome.', [
    'outcome',
  ]),
  etcd_server_backup_last_success_timestamp_seconds: gauge(
    'Start time of the latest successful backup in Unix seconds; 0 if there is none.',
  ),
  etcd_server_backup_log_files_total: counter(
    'Attempts to write a file of the WAL archive, by outcome.',
    ['outcome'],
  ),
  etcd_server_backup_log_lag_seconds: gauge(
    'Age of the oldest entry that is not in the WAL archive yet.',
  ),
  etcd_server_backup_problem: gauge(
    "1 for each current problem of this member's backups: snapshot_failing, snapshot_overdue, " +
      'archive_failing or archive_overdue.',
    ['reason'],
  ),
  etcd_server_backup_loss_window_seconds: gauge(
    'Period up to now whose writes a restore from the backups of this member would lose. ' +
      'Before the first backup, the time since 1970.',
  ),
  etcd_server_certificate_end_timestamp_seconds: gauge(
    "Earliest expiry of this member's client or peer certificates, in Unix seconds.",
    ['side'],
  ),
  etcd_server_certificate_rsa_key_bits: gauge(
    "Size of the smallest RSA key among the member's certificates and trusted CAs; 0 without any.",
    ['side'],
  ),
  etcd_server_ca_end_timestamp_seconds: gauge(
    'Expiry of the trusted CA for client or peer connections, in Unix seconds.',
    ['side'],
  ),
  etcd_server_tenant_bytes: gauge('Size of the live keys of a tenant in bytes.', ['tenant']),
  etcd_server_tenant_history_bytes: gauge(
    'Size of the overwritten and deleted values of a tenant that are not compacted yet, in bytes.',
    ['tenant'],
  ),
  etcd_server_tenant_keys: gauge('Number of live keys of a tenant.', ['tenant']),
  etcd_server_tenant_watches: gauge('Watches of a tenant at this member.', ['tenant']),
  etcd_server_tenant_limit: gauge('Limits of a tenant. An unlimited resource has no series.', [
    'tenant',
    'of',
  ]),
  etcd_server_tenant_refusals_total: counter(
    'Requests and watches that this member rejected because a tenant had reached a limit.',
    ['tenant'],
  ),
  etcd_server_tenant_last_refusal_timestamp_seconds: gauge(
    'Time of the last rejection by a limit of a tenant since it was set, in Unix seconds.',
    ['tenant', 'of'],
  ),
  etcd_server_backup_last_restore_timestamp_seconds: gauge(
    'Time of the last restore from the backup directory in Unix seconds; 0 if there was none.',
  ),
  etcd_server_heartbeat_interval_seconds: gauge('Time between two heartbeats of a leader.'),
  etcd_server_election_timeout_seconds: gauge('Time without a leader before an election.'),
  etcd_server_leader_priority: gauge('The --leader-priority of this member.'),
  etcd_server_leader_handover_pending: gauge(
    '1 on a leader while a voter has a higher priority. The reason is moved, unreachable, ' +
      'unhealthy, partitioned, lagging, stabilizing or backoff.',
    ['member', 'reason'],
  ),
  etcd_server_unhealthy: gauge(
    '1 for the reason why this member cannot serve: no_leader, disk_full, disk_stalled, ' +
      'awaiting_snapshot or apply_lag.',
    ['reason'],
  ),
  etcd_disk_free_bytes: gauge(
    'Free space on the disk of the data directory, or of the WAL if less.',
  ),
  etcd_disk_size_bytes: gauge('Size of the disk that etcd_disk_free_bytes describes.'),
  etcd_disk_space_low: gauge('1 while the disk of this member is nearly full.'),
  etcd_disk_growth_rejected: gauge(
    '1 while writes that add data are rejected, because no quorum has free disk space.',
  ),
  etcd_server_redirected_calls_total: counter(
    'Connections that this member drained, and streams that it moved, while it was unhealthy.',
  ),
  etcd_server_dead_members: gauge(
    'Members that this member has not heard from for --replace-dead-members-after.',
  ),
  etcd_server_dead_members_removed_total: counter(
    'Dead members that this member removed as the leader, after they had been replaced.',
  ),
  etcd_server_pressure_compaction_retention_seconds: gauge(
    'The value of --pressure-compaction-retention; 0 if it is disabled.',
  ),
  etcd_server_pressure_compactions_total: counter(
    'Compactions that this member proposed because it neared its quota or its memory limit.',
    ['cause'],
  ),
  etcd_server_pressure_compaction_blocked: gauge(
    "1 while such a compaction would free too little: 'live_data', 'retention' or 'tombstones'.",
    ['cause', 'reason'],
  ),
  etcd_cluster_version: gauge(
    "Which version is running. 1 for 'cluster_version' label with current cluster version",
    ['cluster_version'],
  ),
  etcd_server_leader_changes_seen_total: counter('The number of leader changes seen.'),
  etcd_server_proposals_committed_total: gauge(
    'The total number of consensus proposals committed.',
  ),
  etcd_server_proposals_applied_total: gauge('The total number of consensus proposals applied.'),
  etcd_server_proposals_pending: gauge('The current number of pending proposals to commit.'),
  etcd_server_proposals_queued: gauge('Proposals that wait in the fair queue.'),
  etcd_server_proposals_queued_bytes: gauge('Size of the proposals that wait in the fair queue.'),
  etcd_server_proposals_queued_seconds_total: counter(
    'Total time that proposals spent in the fair queue before Raft accepted them.',
  ),
  etcd_server_proposals_inflight_bytes: gauge(
    'Size of the proposals that Raft has accepted and this member has not yet applied.',
  ),
  etcd_server_proposals_inflight_limit_bytes: gauge(
    'The current in-flight window. Further proposals wait in the fair queue.',
  ),
  etcd_server_proposals_failed_total: counter('The total number of failed proposals seen.'),
  etcd_server_heartbeat_send_failures_total: counter(
    'The total number of leader heartbeat send failures (likely overloaded from slow disk).',
  ),
  etcd_server_slow_apply_total: counter(
    'The total number of slow apply requests (likely overloaded from slow disk).',
  ),
  etcd_server_slow_read_indexes_total: counter(
    "The total number of pending read indexes not in sync with leader's " +
      'or timed out read index requests.',
  ),
  etcd_server_read_indexes_failed_total: counter('The total number of failed read indexes seen.'),
  etcd_server_quota_backend_bytes: gauge('Current backend storage quota size in bytes.'),
  etcd_server_quota_backend_used_bytes: gauge('Size of the backend that counts toward its quota.'),
  etcd_server_learner_promote_successes: counter(
    'The total number of successful learner promotions while this member is leader.',
  ),
  etcd_server_learner_promote_failures: counter(
    'The total number of failed learner promotions (likely learner not ready) ' +
      'while this member is leader.',
    ['Reason'],
  ),
  etcd_server_snapshot_apply_in_progress_total: gauge(
    '1 if the server is applying the incoming snapshot. 0 if none.',
  ),
  etcd_server_health_success: counter('The total number of successful health checks'),
  etcd_server_health_failures: counter('The total number of failed health checks'),
  etcd_server_healthcheck: gauge('The result of each kind of healthcheck.', ['type', 'name']),
  etcd_server_healthchecks_total: counter('The total number of each kind of healthcheck.', [
    'type',
    'name',
    'status',
  ]),
  etcd_server_client_requests_total: counter(
    'The total number of client requests per client version.',
    ['type', 'client_api_version'],
  ),
  etcd_server_apply_duration_seconds: histogram(
    'The latency distributions of v2 apply called by backend.',
    0.0001,
    20,
    ['version', 'op', 'success'],
  ),
  etcd_server_range_duration_seconds: histogram(
    'The latency distributions of txn.Range',
    0.0001,
    20,
    ['success'],
  ),
  etcd_server_request_duration_seconds: histogram(
    'Response latency distribution in seconds for each type.',
    0.001,
    14,
    ['type', 'success'],
  ),
  etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds: histogram(
    'The total duration in seconds of running through the send loop watch stream response ' +
      'all events.',
    0.001,
    14,
  ),
  etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds: histogram(
    'The average duration in seconds of running through the send loop watch stream response, ' +
      'per event.',
    0.001,
    14,
  ),
  etcd_debugging_server_watch_send_loop_control_stream_duration_seconds: histogram(
    'The total duration in seconds of running through the send loop control stream response.',
    0.001,
    14,
  ),
  etcd_debugging_server_watch_send_loop_progress_duration_seconds: histogram(
    'The total duration in seconds of running through the progress loop control stream response.',
    0.001,
    14,
  ),
  etcd_debugging_server_alarms: gauge(
    '1 for each active alarm in the cluster, 0 once it is disarmed.',
    ['server_id', 'alarm_type'],
  ),
  etcd_debugging_server_lease_expired_total: counter('The total number of expired leases.'),
  etcd_debugging_auth_revision: gauge('The current revision of auth store.'),
  os_fd_used: gauge('The number of used file descriptors.'),
  os_fd_limit: gauge('The file descriptor limit.'),
  etcd_disk_wal_fsync_duration_seconds: histogram(
    'The latency distributions of fsync called by WAL.',
    0.001,
    14,
  ),
  etcd_disk_wal_write_duration_seconds: histogram(
    'The latency distributions of write called by WAL.',
    0.001,
    14,
  ),
  etcd_disk_wal_write_bytes_total: gauge('Total number of bytes written in WAL.'),
  etcd_disk_backend_commit_duration_seconds: histogram(
    'The latency distributions of commit called by backend.',
    0.001,
    14,
  ),
  // Specific to bbolt: exported, but never observed.
  etcd_debugging_disk_backend_commit_rebalance_duration_seconds: histogram(
    'The latency distributions of commit.rebalance called by bboltdb backend.',
    0.001,
    14,
  ),
  etcd_debugging_disk_backend_commit_spill_duration_seconds: histogram(
    'The latency distributions of commit.spill called by bboltdb backend.',
    0.001,
    14,
  ),
  etcd_debugging_disk_backend_commit_write_duration_seconds: histogram(
    'The latency distributions of writes called by the backend.',
    0.001,
    14,
  ),
  etcd_disk_backend_snapshot_duration_seconds: histogram(
    'The latency distribution of backend snapshots.',
    0.01,
    17,
  ),
  etcd_disk_backend_defrag_duration_seconds: histogram(
    'The latency distribution of backend defragmentation.',
    0.1,
    13,
  ),
  etcd_disk_defrag_inflight: gauge(
    'Whether or not defrag is active on the member. 1 means active, 0 means not.',
  ),
  etcd_snap_fsync_duration_seconds: histogram(
    'The latency distributions of fsync called by snap.',
    0.001,
    14,
  ),
  etcd_snap_db_fsync_duration_seconds: histogram(
    'The latency distributions of fsyncing .snap.db file',
    0.001,
    14,
  ),
  etcd_snap_db_save_total_duration_seconds: histogram(
    'The total latency distributions of v3 snapshot save',
    0.1,
    10,
  ),
  etcd_debugging_snap_save_total_duration_seconds: histogram(
    'The total latency distributions of save called by snapshot.',
    0.001,
    14,
  ),
  etcd_debugging_snap_save_marshalling_duration_seconds: histogram(
    'The marshalling cost distributions of save called by snapshot.',
    0.001,
    14,
  ),
  etcd_mvcc_range_total: counter('Total number of ranges seen by this member.'),
  etcd_mvcc_put_total: counter('Total number of puts seen by this member.'),
  etcd_mvcc_delete_total: counter('Total number of deletes seen by this member.'),
  etcd_mvcc_txn_total: counter('Total number of txns seen by this member.'),
  etcd_mvcc_db_total_size_in_bytes: gauge(
    'Total size of the underlying database physically allocated in bytes.',
  ),
  etcd_mvcc_db_total_size_in_use_in_bytes: gauge(
    'Total size of the underlying database logically in use in bytes.',
  ),
  etcd_mvcc_db_open_read_transactions: gauge('The number of currently open read transactions'),
  etcd_mvcc_hash_duration_seconds: histogram(
    'The latency distribution of storage hash operation.',
    0.01,
    15,
  ),
  etcd_mvcc_hash_rev_duration_seconds: histogram(
    'The latency distribution of storage hash by revision operation.',
    0.01,
    15,
  ),
  etcd_debugging_mvcc_keys_total: gauge('Total number of keys.'),
  etcd_debugging_mvcc_watcher_total: gauge('Total number of watchers.'),
  etcd_debugging_mvcc_watch_stream_total: gauge('Total number of watch streams.'),
  etcd_debugging_mvcc_slow_watcher_total: gauge('Total number of unsynced slow watchers.'),
  etcd_debugging_mvcc_pending_events_total: gauge('Total number of pending events to be sent.'),
  etcd_debugging_mvcc_total_put_size_in_bytes: gauge(
    'The total size of put kv pairs seen by this member.',
  ),
  etcd_debugging_mvcc_compact_revision: gauge('The revision of the last compaction in store.'),
  etcd_debugging_mvcc_current_revision: gauge('The current revision of store.'),
  etcd_debugging_mvcc_events_total: counter('Total number of events sent by this member.'),
  etcd_debugging_mvcc_db_compaction_keys_total: counter('Total number of db keys compacted.'),
  etcd_debugging_mvcc_db_compaction_last: gauge(
    'The unix time of the last db compaction. Resets to 0 on start.',
  ),
  etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds: histogram(
    'Bucketed histogram of db compaction pause duration.',
    1,
    13,
  ),
  etcd_debugging_mvcc_db_compaction_total_duration_milliseconds: histogram(
    'Bucketed histogram of db compaction total duration.',
    100,
    14,
  ),
  etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds: histogram(
    'Bucketed histogram of index compaction pause duration.',
    0.5,
    14,
  ),
  etcd_debugging_mvcc_range_total: counter('Total number of ranges seen by this member.'),
  etcd_debugging_lease_granted_total: counter('The total number of granted leases.'),
  etcd_debugging_lease_revoked_total: counter('The total number of revoked leases.'),
  etcd_debugging_lease_renewed_total: counter('The number of renewed leases seen by the leader.'),
  etcd_debugging_lease_ttl_total: histogram('Bucketed histogram of lease TTLs.', 1, 24),
  etcd_network_active_peers: gauge('The current number of active peer connections.', [
    'Local',
    'Remote',
  ]),
  etcd_server_recent_repairs: gauge(
    'Automatic repairs of corrupt or missing files in the last 24 hours.',
  ),
  etcd_server_repair_in_progress: gauge('Whether this member is being repaired. 1 if it is.'),
  etcd_network_peer_history_mismatch_timestamp_seconds: gauge(
    'Time of the last cluster history mismatch with a peer, in Unix seconds.',
    ['Remote'],
  ),
  etcd_network_member_without_key: gauge(
    '1 for each member that neither a member key nor mTLS protects while authentication is enabled.',
    ['Member'],
  ),
  etcd_network_known_peers: gauge('The current number of known peers.', ['Local', 'Remote']),
  etcd_network_disconnected_peers_total: counter('The total number of disconnected peers.', [
    'Local',
    'Remote',
  ]),
  etcd_network_peer_sent_bytes_total: counter('The total number of bytes sent to peers.', ['To']),
  etcd_network_peer_sent_failures_total: counter('The total number of send failures from peers.', [
    'To',
  ]),
  etcd_network_peer_received_bytes_total: counter(
    'The total number of bytes received from peers.',
    ['From'],
  ),
  etcd_network_peer_received_failures_total: counter(
    'The total number of receive failures from peers.',
    ['From'],
  ),
  etcd_network_peer_round_trip_time_seconds: histogram(
    'Round-Trip-Time histogram between peers',
    0.0001,
    16,
    ['To'],
  ),
  etcd_network_snapshot_send_inflights_total: gauge('Total number of inflight snapshot sends', [
    'To',
  ]),
  etcd_network_snapshot_send_success: counter('Total number of successful snapshot sends', ['To']),
  etcd_network_snapshot_send_failures: counter('Total number of snapshot send failures', ['To']),
  etcd_network_snapshot_send_total_duration_seconds: histogram(
    'Total latency distributions of v3 snapshot sends',
    0.1,
    10,
    ['To'],
  ),
  etcd_network_snapshot_receive_inflights_total: gauge(
    'Total number of inflight snapshot receives',
    ['From'],
  ),
  etcd_network_snapshot_receive_success: counter('Total number of successful snapshot receives', [
    'From',
  ]),
  etcd_network_snapshot_receive_failures: counter('Total number of snapshot receive failures', [
    'From',
  ]),
  etcd_network_snapshot_receive_total_duration_seconds: histogram(
    'Total latency distributions of v3 snapshot receives',
    0.1,
    10,
    ['From'],
  ),
  etcd_network_client_grpc_sent_bytes_total: counter(
    'The total number of bytes sent to grpc clients.',
  ),
  etcd_network_client_grpc_received_bytes_total: counter(
    'The total number of bytes received from grpc clients.',
  ),
  etcd_network_server_stream_failures_total: counter(
    'The total number of stream failures from the local server.',
    ['Type', 'API'],
  ),
  etcd_http_received_total: counter(
    'Counter of requests received into the system (successfully parsed and authd).',
    ['method'],
  ),
  etcd_http_failed_total: counter(
    'Counter of handle failures of requests (non-watches), by method (GET/PUT etc.) and code ' +
      '(400, 500 etc.).',
    ['method', 'code'],
  ),
  etcd_http_successful_duration_seconds: histogram(
    'Bucketed histogram of processing time (s) of successfully handled requests (non-watches), ' +
      'by method (GET/PUT etc.).',
    0.0005,
    13,
    ['method'],
  ),
  etcd_debugging_store_reads_total: counter(
    'Total number of reads action by (get/getRecursive), local to this member.',
    ['action'],
  ),
  etcd_debugging_store_reads_failed_total: counter(
    'Failed read actions by (get/getRecursive), local to this member.',
    ['action'],
  ),
  etcd_debugging_store_writes_total: counter(
    'Total number of writes (e.g. set/compareAndDelete) seen by this member.',
    ['action'],
  ),
  etcd_debugging_store_writes_failed_total: counter(
    'Failed write actions (e.g. set/compareAndDelete), seen by this member.',
    ['action'],
  ),
  etcd_debugging_store_expires_total: counter('Total number of expired keys.'),
  etcd_debugging_store_watch_requests_total: counter(
    'Total number of incoming watch requests (new or reestablished).',
  ),
  etcd_debugging_store_watchers: gauge('Count of currently active watchers.'),
  // Not in etcd.
  etcd_server_log_lines_lost_total: counter(
    'Total number of log lines dropped because their output was full or was not being read.',
    ['output'],
  ),
  // Every etcd exports these, but only its gRPC proxy updates them.
  etcd_grpc_proxy_cache_hits_total: gauge('Total number of cache hits'),
  etcd_grpc_proxy_cache_keys_total: gauge('Total number of keys/ranges cached'),
  etcd_grpc_proxy_cache_misses_total: gauge('Total number of cache misses'),
  etcd_grpc_proxy_events_coalescing_total: counter('Total number of events coalescing'),
  etcd_grpc_proxy_watchers_coalescing_total: gauge('Total number of current watchers coalescing'),
  promhttp_metric_handler_requests_in_flight: gauge('Current number of scrapes being served.'),
  promhttp_metric_handler_requests_total: counter('Total number of scrapes by HTTP status code.', [
    'code',
  ]),
  process_virtual_memory_max_bytes: gauge('Maximum amount of virtual memory available in bytes.'),
  grpc_server_started_total: counter('Total number of RPCs started on the server.', [
    'grpc_type',
    'grpc_service',
    'grpc_method',
  ]),
  grpc_server_handled_total: counter(
    'Total number of RPCs completed on the server, regardless of success or failure.',
    ['grpc_type', 'grpc_service', 'grpc_method', 'grpc_code'],
  ),
  grpc_server_msg_received_total: counter(
    'Total number of RPC stream messages received on the server.',
    ['grpc_type', 'grpc_service', 'grpc_method'],
  ),
  grpc_server_handling_seconds: {
    type: 'histogram',
    help:
      'Histogram of response latency (seconds) of gRPC that had been application-level handled ' +
      'by the server.',
    labels: ['grpc_type', 'grpc_service', 'grpc_method'],
    buckets: [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
  },
  grpc_server_msg_sent_total: counter('Total number of gRPC stream messages sent by the server.', [
    'grpc_type',
    'grpc_service',
    'grpc_method',
  ]),
} as const satisfies Record<string, Family>

export type MetricName = keyof typeof FAMILIES
