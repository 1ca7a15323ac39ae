page: docs/operate/production.md
runbook: true
retry: [endpoint health]
steps:
  # Only their owners can read the files with secrets.
  - after: auth enable
    hosts: m1
    run: stat -c %a /etc/default/etcd /etc/etcd/*.key admin-password | sort -u | xargs
    prints: '600'

  # The console's requests, with the files that the browser gets.
  - after: pkcs12
    hosts: m1
    run: |
      scp admin-password admin:
  - after: pkcs12
    hosts: admin
    retry: true
    run: |
      browser() { curl -sS --cacert etcd-ca/ca.crt --cert-type P12 --cert etcd-ca/browser.p12:etcd "$@"; }
      stat -c %a etcd-ca/browser.p12
      browser https://m1:2379/console/ | grep title
      login="{\"name\":\"admin\",\"password\":\"$(cat admin-password)\"}"
      token=$(browser https://m1:2379/v3/auth/authenticate -d "$login" | sed 's/.*"token":"\([^"]*\).*/\1/')
      browser https://m1:2379/v3/auth/user/list -H "Etcd-Authorization: $token" -d {}
    prints: |
      600
      <title>etcd</title>
      {…"users":["admin","etcd-member","root"]}
