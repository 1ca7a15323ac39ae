# Alerts for a cluster that Prometheus scrapes as job "etcd". They also work for members that run etcd, except
# where etcd lacks the metric. The thresholds assume that all members are in one data center.
groups:
  - name: etcd
    rules:
      - alert: EtcdMemberDown
        expr: up{job="etcd"} == 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'Member {{ $labels.instance }} is not responding.' }
      # Service discovery drops a target, such as a pod without an address. Its series then end, and no other rule fires.
      - alert: EtcdNoMembers
        expr: absent(up{job="etcd"})
        for: 5m
        labels: { severity: critical }
        annotations: { summary: 'Prometheus finds no member to scrape.' }
      - alert: EtcdPeerUnreachable
        expr: sum by (job, instance, To) (rate(etcd_network_peer_sent_failures_total{job="etcd"}[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations: { summary: '{{ $labels.instance }} cannot send messages to member {{ $labels.To }}.' }
      # Learners do not vote. A member that is down cannot report that it is a learner, so the last line also requires
      # that no member is the leader: a leader steps down when it loses its quorum.
      - alert: EtcdQuorumLost
        expr: >-
          avg by (job) (up{job="etcd"} unless on (job, instance) etcd_server_is_learner{job="etcd"} == 1) <= 0.5
          unless on (job) etcd_server_is_leader{job="etcd"} == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: 'At least half of the voting members are down, so the cluster cannot accept writes.' }
      - alert: EtcdNoLeader
        expr: min by (job, instance) (etcd_server_has_leader{job="etcd"}) < 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: '{{ $labels.instance }} has no leader.' }
      - alert: EtcdMemberUnhealthy
        expr: max by (job, instance, reason) (etcd_server_unhealthy{job="etcd"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: '{{ $labels.instance }} cannot serve requests: {{ $labels.reason }}.' }
      - alert: EtcdDiskFillingUp
        expr: etcd_disk_free_bytes{job="etcd"} < 0.1 * etcd_disk_size_bytes{job="etcd"}
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'The disk of {{ $labels.instance }} is more than 90% full.' }
      - alert: EtcdDiskNearlyFull
        expr: etcd_disk_space_low{job="etcd"} > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: 'The disk of {{ $labels.instance }} is nearly full. Free up space.' }
      - alert: EtcdMemoryNearlyFull
        expr: etcd_server_memory_pressure{job="etcd"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} rejects writes for lack of memory. Raise its memory limit, and restart it if writes still fail.'
      - alert: EtcdMemberRepaired
        expr: >-
          etcd_server_recent_repairs{job="etcd"} > 0
          or etcd_server_repair_in_progress{job="etcd"} > 0
        labels: { severity: warning }
        annotations: { summary: '{{ $labels.instance }} found corrupt files. Check its disk.' }
      - alert: EtcdManyElections
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total{job="etcd"}[15m])) > 3
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'The leader changes frequently. Check the disk and network latency.' }
      - alert: EtcdRequestsFail
        expr: >-
          sum by (job, instance, grpc_method) (rate(grpc_server_handled_total{job="etcd",
          grpc_code=~"DataLoss|DeadlineExceeded|FailedPrecondition|Internal|ResourceExhausted|Unavailable|Unknown"}[5m]))
          > 0.05 * sum by (job, instance, grpc_method) (rate(grpc_server_handled_total{job="etcd"}[5m]))
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'More than 5% of {{ $labels.grpc_method }} requests fail on {{ $labels.instance }}.' }
      - alert: EtcdProposalsFail
        expr: increase(etcd_server_proposals_failed_total{job="etcd"}[15m]) > 100
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'Writes time out or are rejected on {{ $labels.instance }}.' }
      - alert: EtcdDiskSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le)
          (rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd"}[5m]))) > 0.5
          or histogram_quantile(0.99, sum by (job, instance, le)
          (rate(etcd_disk_backend_commit_duration_seconds_bucket{job="etcd"}[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations: { summary: 'The p99 WAL fsync or backend commit latency of {{ $labels.instance }} exceeds 500 ms.' }
      - alert: EtcdPeersSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, To, le)
          (rate(etcd_network_peer_round_trip_time_seconds_bucket{job="etcd"}[5m]))) > 0.2
        for: 10m
        labels: { severity: warning }
        annotations: { summary: 'The p99 round-trip time from {{ $labels.instance }} to member {{ $labels.To }} exceeds 200 ms.' }
      - alert: EtcdBackupOld
        expr: >-
          time() - etcd_server_backup_last_success_timestamp_seconds{job="etcd"} > 2 * 86400
          and etcd_server_backup_last_success_timestamp_seconds{job="etcd"} > 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: 'The last successful backup of {{ $labels.instance }} is older than two days.' }
      - alert: EtcdBackupFails
        expr: increase(etcd_server_backups_total{job="etcd",outcome="failure"}[30m]) > 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'Backups of {{ $labels.instance }} are failing. Check its server log.' }
      - alert: EtcdBackupOverdue
        expr: etcd_server_backup_problem{job="etcd",reason="snapshot_overdue"} > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'A scheduled backup of {{ $labels.instance }} is overdue. Check its backup location.' }
      - alert: EtcdBackupLogLate
        expr: etcd_server_backup_log_lag_seconds{job="etcd"} > 600
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'The WAL archive of {{ $labels.instance }} lags by more than ten minutes.' }
      - alert: EtcdStoreNearlyFull
        expr: >-
          (etcd_server_quota_backend_used_bytes{job="etcd"} or etcd_mvcc_db_total_size_in_bytes{job="etcd"})
          > 0.8 * (etcd_server_quota_backend_bytes{job="etcd"} > 0)
        for: 5m
        labels: { severity: critical }
        annotations: { summary: 'The backend of {{ $labels.instance }} uses more than 80% of its quota.' }
      - alert: EtcdCertificateEnds
        expr: etcd_server_certificate_end_timestamp_seconds{job="etcd"} - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations: { summary: 'The {{ $labels.side }} certificate of {{ $labels.instance }} expires within two weeks.' }
