# Run by in-systemd.sh: units in the styles that etcd's users write. Each line of the output is `NAME: RESULT`.
export ETCDCTL_API=3 ETCDCTL_COMMAND_TIMEOUT=30s ETCDCTL_DIAL_TIMEOUT=30s
mkdir -p /opt/server /etc/store
tar -C /opt/server -xf /srv/given/server.tar
chmod -R a+rX /opt/server
# With a default route, a member looks up its own address. Both ends of the link are in this container.
ip link add near type veth peer name far
ip address add 192.0.2.2/24 dev near
ip link set near up
ip link set far up
ip route add default dev near

# define NAME: creates a service from the settings on standard input.
define() {
  install -d -o etcd -m 700 "/srv/$1"
  { printf '[Service]\nTimeoutStartSec=60\n'; cat; } >"/etc/systemd/system/$1.service"
}

# replace NAME [ETCDCTL_FLAG...]: etcd stores a value. This server must serve it under the same unit, ignore SIGUSR2, and stop.
replace() {
  local unit=$1 value
  shift
  define "$unit"
  ln -sf /usr/bin/etcd /usr/local/bin/etcd
  systemctl start "$unit"
  etcdctl "$@" put greeting hello >/dev/null
  systemctl stop "$unit"
  ln -sf /opt/server/bin/etcd /usr/local/bin/etcd
  systemctl start "$unit" && etcdctl "$@" get greeting >/dev/null && kill -USR2 "$(systemctl show -P MainPID "$unit")"
  value=$(etcdctl "$@" get greeting --print-value-only)
  value+=", $(systemctl show -P NRestarts "$unit") restarts, $(find "/srv/$unit" -name imported.db | wc -l) import"
  systemctl stop "$unit"
  echo "$unit: $value, $(systemctl show -P Result "$unit")"
}

# explain NAME SETTING: prints whether this server starts with the setting, or else its message.
explain() {
  printf '%s\n' Type=notify "$2" "StandardError=file:/srv/$1.log" "ExecStart=/opt/server/bin/etcd --data-dir /srv/$1" | define "$1"
  echo "$1: $(systemctl start "$1" 2>/dev/null && echo started || grep 'cannot start' "/srv/$1.log")"
  systemctl stop "$1"
}

printf '%s\n' 'MEMBER="first"' 'ETCD_DATA_DIR="/srv/shell-wrapper/first.etcd"' >/etc/store/variables
replace shell-wrapper <<'END'
Type=notify
User=etcd
EnvironmentFile=/etc/store/variables
ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/local/bin/etcd --name=\"${MEMBER}\""
END

openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=store -addext subjectAltName=IP:127.0.0.1 \
  -keyout /etc/store/key -out /etc/store/cert 2>/dev/null
# Templates leave such lines.
sed -i -e '1a Comment: generated' -e 3G /etc/store/{key,cert}
replace mutual-tls --endpoints https://127.0.0.1:2379 --cacert /etc/store/cert --cert /etc/store/cert --key /etc/store/key <<'END'
Type=notify
ExecStart=/usr/local/bin/etcd --data-dir=/srv/mutual-tls --wal-dir="" --discovery-srv="" --quota-backend-bytes="0" \
  --logger="zap" --log-outputs="systemd/journal" --enable-v2="true" --client-cert-auth="true" \
  --cert-file=/etc/store/cert --key-file=/etc/store/key --trusted-ca-file=/etc/store/cert \
  --listen-client-urls="https://192.0.2.2:2379,https://127.0.0.1:2379" --advertise-client-urls="https://192.0.2.2:2379"
END

replace working-directory <<'END'
Type=simple
WorkingDirectory=/srv/working-directory/
EnvironmentFile=-/etc/store/missing
ExecStart=/usr/local/bin/etcd
END

replace machine-id <<'END'
Type=notify
User=etcd
Environment=ETCD_NAME=%m ETCD_DATA_DIR=/srv/machine-id
Nice=-5
Restart=always
ExecStart=/usr/local/bin/etcd
END

replace hardened <<'END'
Type=notify
User=etcd
ProtectSystem=strict
ReadWritePaths=/srv/hardened
ProtectProc=invisible
ProcSubset=pid
PrivateTmp=yes
CapabilityBoundingSet=
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
SystemCallFilter=@system-service @pkey
SystemCallErrorNumber=EPERM
ExecStart=/usr/local/bin/etcd --data-dir /srv/hardened
END

explain no-netlink $'RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX\nEnvironment=ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380'
explain no-executable-memory MemoryDenyWriteExecute=yes
explain system-calls SystemCallFilter=@system-service
