      # The chart appends this rule to those of alerts.yml. A pod without an address is no target, so it is not "down".
      - alert: EtcdMemberMissing
        expr: count by (job) (up{job="etcd"}) < REPLICAS
        for: 10m
        labels: { severity: warning }
        annotations: { summary: 'Only {{ $value }} of REPLICAS members have a pod with an address. Check for pending pods.' }
