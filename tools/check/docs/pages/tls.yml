page: docs/operate/tls.md
runbook: true
retry: [s_client, endpoint health, issued-by]
steps:
  # The step that only links to "Rotate certificates".
  - after: '> both.crt'
    hosts: admin
    run: |
      cd etcd-ca
      ./issue root root
      for host in m1 m2 m3; do
        ./issue $host etcd-member $host
        scp $host.crt $host:/etc/etcd/member.crt
        scp $host.key $host:/etc/etcd/member.key
        scp root.crt root.key $host:/etc/etcd/
      done
  - before: -revoke
    hosts: admin
    run: cd etcd-ca; ./issue app app
