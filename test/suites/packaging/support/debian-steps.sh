# Run by in-systemd.sh: Debian's etcd-server with data, this project's package in its place, and what administrators do next.
# Each line of the output is `NAME: RESULT`.
export ETCDCTL_API=3
report() { echo "$1: $2"; }
value() { etcdctl --command-timeout=5s get greeting --print-value-only 2>&1 | tail -n 1; }
main_pid() { systemctl show -P MainPID etcd; }
# until COMMAND...: for 20 seconds at most.
until_done() { for _ in $(seq 100); do "$@" && return; sleep 0.2; done; return 1; }
is_active() { [ "$(systemctl is-active etcd)" = active ]; }

# Manual pages would be looked through at each installation.
rm -f /var/lib/man-db/auto-update
dpkg --configure -a >/dev/null 2>&1
systemctl restart etcd
etcdctl put greeting hello >/dev/null
echo '# of the administrator' >>/etc/default/etcd
apt-get install -y /srv/given/*.deb >/srv/install.log 2>&1 || tail -n 5 /srv/install.log
report 'after the installation' "$(systemctl is-active etcd), $(value)"
report 'alert rules' "$(dpkg -L etcd-server-node | grep prometheus-alerts.yml)"
report 'security policy' "$(dpkg -L etcd-server-node | grep SECURITY.md)"
report 'who may report' "$(systemctl show -P NotifyAccess etcd)"
report 'found by pidof' "$([ "$(pidof etcd)" = "$(main_pid)" ] && echo yes)"

before=$(main_pid)
kill -KILL "$before"
sleep 1
until_done is_active
report 'after a crash' "$([ "$(main_pid)" != "$before" ] && value)"

# Runs the scripts of an upgrade, and prints what became of the member and of /var/lib/etcd.
upgrade() {
  local before process=restarted
  before=$(main_pid)
  dpkg-reconfigure etcd-server-node >/dev/null 2>&1
  [ "$(main_pid)" != "$before" ] || process=untouched
  echo "$(systemctl is-active etcd), $process, $(stat -c %F /var/lib/etcd), $(value)"
}
systemctl disable --now etcd 2>/dev/null
rm /var/lib/etcd
mv /var/lib/etcd-server-node/etcd /var/lib/etcd
ln -s /var/lib/etcd /var/lib/etcd-server-node/etcd
mount --bind /var/lib/etcd /var/lib/etcd
systemctl start etcd
report 'upgraded on a mount, not enabled' "$(upgrade)"
printf '#!/bin/sh\nexit 101\n' | install /dev/stdin /usr/sbin/policy-rc.d
report 'upgraded on a mount, with policy-rc.d' "$(upgrade)"
umount --lazy /var/lib/etcd
report 'moved, not enabled and with policy-rc.d' "$(upgrade)"
rm /usr/sbin/policy-rc.d
systemctl enable etcd 2>/dev/null

apt-get purge -y etcd-server >/srv/purge.log 2>&1 || tail -n 5 /srv/purge.log
systemctl restart etcd
report 'after the purge of etcd-server' "$(systemctl is-enabled etcd), $(tail -n 1 /etc/default/etcd), $(value)"

systemctl stop etcd
report 'after a stop' "$(systemctl show -P Result etcd), $(pidof etcd | wc -w) left"
install -d -o etcd -m 700 /srv/etcd /var/backups/etcd
printf 'ETCD_DATA_DIR=/srv/etcd\nETCD_BACKUP_DIR=/var/backups/etcd\nETCD_BACKUP_INTERVAL=1s\n' >>/etc/default/etcd
systemctl start etcd
until_done eval 'ls /var/backups/etcd | grep -q db'
report 'with other folders' "$(systemctl is-active etcd), $(ls /srv/etcd)"

cat >>/etc/default/etcd <<'END'
ETCD_DATA_DIR=/srv/etcd/three
ETCD_BACKUP_DIR=/var/backups/etcd/three
ETCD_NAME=a
ETCD_INITIAL_CLUSTER=a=http://localhost:2380,b=http://localhost:22380,c=http://localhost:32380
END
timeout 60 dpkg-reconfigure etcd-server-node >/dev/null 2>&1
report 'installed while the others are down' "$?, $(systemctl is-active etcd)"

systemctl stop etcd
apt-get purge -y etcd-server-node >/dev/null 2>&1
report 'after the purge of this package' "$(ls -d /var/lib/etcd /var/lib/etcd-server-node /usr/lib/etcd-server 2>/dev/null | wc -l) folders, $(ls /srv/etcd)"
