#!/bin/bash
# Installs and uses the release archive in /srv, as root of a system without Node.js. Prints `STEP: RESULT` lines.
report() { echo "$1: $2"; }
as_nobody=(setpriv --reuid=nobody --regid=nogroup --clear-groups)
# await_line TEXT FILE: waits until the member in the background has written TEXT. Exits if it stops first.
await_line() {
  until grep -qs "$1" "$2"; do
    kill -0 $! 2>/dev/null || { tail -n 5 "$2"; exit; }
    sleep 0.2
  done
}

echo '127.0.0.1 localhost' >/etc/hosts
cd /srv || exit
report 'installed Node.js' "$(command -v node || echo none)"
report checksum "$(sha256sum --check SHA256SUMS | sed 's/.*: //')"
tar -xzf ./*.tar.gz
report 'unpacked programs' "$(cd etcd-server-v*-linux-*/ && for program in etcd etcdctl etcdutl; do
  ./$program --version | tail -n 1
done | xargs)"
report licences "$(cd etcd-server-v*-linux-*/ && ls LICENSE NOTICE node/LICENSE dist/bundle/NOTICES.txt | wc -l)"
report 'LevelDB and Snappy' "$(grep -c -E '^Copyright.* 2011,? (The LevelDB Authors|Google Inc)' etcd-server-v*/dist/bundle/NOTICES.txt)"
report libatomic "$(grep -c -E '^ *(GNU GENERAL PUBLIC LICENSE|GCC RUNTIME LIBRARY EXCEPTION)$' etcd-server-v*/node/lib/LICENSE)"
report 'alert rules' "$(grep -c 'alert: EtcdNoLeader' etcd-server-v*/examples/prometheus-alerts.yml)"
report 'security policy' "$(head -n 1 etcd-server-v*/SECURITY.md)"

home='/opt/with space:and colon'
mv etcd-server-v*-linux-*/ "$home"
ln -s "$home" /opt/etcd-server
ln -s ../../../opt/etcd-server/etcd{,ctl,utl} /usr/local/bin/
cp "$home/etcd" /tmp/
report 'copied program' "$(/tmp/etcd --version 2>&1 | grep -o 'link to the program instead of copying it')"

cd /tmp || exit
# YAML and self-signed certificates need packages that are not bundled.
cat >etcd.yml <<'END'
data-dir: data
listen-peer-urls: https://localhost:2380
initial-advertise-peer-urls: https://localhost:2380
initial-cluster: default=https://localhost:2380
peer-transport-security: {auto-tls: true}
END
"${as_nobody[@]}" script --quiet --flush --command 'exec etcd --config-file etcd.yml' terminal.txt </dev/null >/dev/null &
await_line 'Data directory' terminal.txt
report terminal "$(grep -a -E '^  [A-Z]' terminal.txt | tr -d '\r' | xargs)"
ctl() { "${as_nobody[@]}" etcdctl --dial-timeout 60s --command-timeout 60s "$@"; }
report put "$(ctl put 'a key' 'a "value"')"
ctl snapshot save saved.db >/dev/null 2>&1
report snapshot "$(etcdutl snapshot status saved.db -w json | grep -o '"totalKey":[0-9]*')"
# Nothing listens there, but the SDK loads all its packages before it connects.
report 'S3 request' "$(AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test AWS_EC2_METADATA_DISABLED=true \
  etcdutl snapshot list 's3://backups?endpoint=http://127.0.0.1:9000&region=test' 2>&1 | grep -o ECONNREFUSED)"
# get PATH: the response to a browser.
get() {
  exec 3<>/dev/tcp/127.0.0.1/2379
  printf 'GET %s HTTP/1.1\r\nHost: localhost\r\nAccept: text/html\r\nConnection: close\r\n\r\n' "$1" >&3
  tr -d '\r' <&3
}
report browser "$(get / | sed -n 's/^location: //Ip'), $(get /console/ | head -n 1)"
report metric "$(get /metrics | grep -a '^etcd_server_release')"
report executable "$(readlink "/proc/$(pidof -s etcd)/exe")"
kill $(pidof etcd)
wait $!

"${as_nobody[@]}" etcd --config-file etcd.yml >log.txt 2>&1 &
await_line 'ready to serve client requests' log.txt
report 'after a restart' "$(ctl get 'a key' --print-value-only)"
kill $!
wait $!
report 'exit status after SIGTERM' $?
report 'log lines that are not JSON' "$(grep -c -v '^{' log.txt)"
