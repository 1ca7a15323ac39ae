page: docs/operate/standby-site.md
runbook: true
retry: [etcdctl member list, member leave]
steps:
  # The page links to these commands.
  - before: systemctl enable
    hosts: m1
    run: |
      tar -czf settings.tar.gz --exclude '/etc/etcd/member.*' /etc/default/etcd /etc/etcd /etc/profile.d/etcdctl.sh
      scp etcd-server-v*.tar.gz settings.tar.gz s1:
  - before: systemctl enable
    hosts: admin
    run: cd etcd-ca; ./issue s1 etcd-member s1; scp s1.crt s1.key s1:/root
  - before: systemctl enable
    hosts: s1
    run: |
      mkdir /opt/etcd-server
      tar -xzf etcd-server-v*.tar.gz -C /opt/etcd-server --strip-components=1
      ln -s /opt/etcd-server/{etcd,etcdctl,etcdutl} /usr/local/bin/
      useradd --system --home-dir /var/lib/etcd --shell /usr/sbin/nologin etcd
      install -d -m 700 -o etcd -g etcd /var/lib/etcd /var/backups/etcd
      tar -xzf settings.tar.gz -C /
      install -m 644 s1.crt /etc/etcd/member.crt
      install -m 600 -o etcd s1.key /etc/etcd/member.key
      sed -i -E '/^ETCD_(NAME|ADVERTISE_CLIENT_URLS|INITIAL_ADVERTISE_PEER_URLS)=/s/\bm1\b/s1/' /etc/default/etcd

  # The doctor does not propose to promote the standby.
  - after: systemctl enable
    hosts: m1
    run: |
      etcdctl put greeting hello
      etcdctl doctor > findings || true
      cat findings
      if grep -q promote findings; then exit 1; fi
    prints: 'Members: …s1 (learner)…'
  - before: etcdutl rescue
    hosts: s1
    retry: true
    run: etcdctl get greeting --consistency s | grep hello
  - before: etcdutl rescue
    hosts: each member
    run: systemctl kill -s KILL etcd
  - after: endpoint health
    hosts: s1
    run: etcdctl get greeting --print-value-only; etcdctl auth status; etcdctl put site standby
    prints: |
      hello
      Authentication Status: true
  - after: systemctl restart
    hosts: m3
    retry: true
    run: etcdctl get site | grep standby
