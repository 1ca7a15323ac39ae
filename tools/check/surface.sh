#!/usr/bin/env bash
# Prints the public surface of an `etcd` of this project as comparable text: flags with defaults, variables, configuration keys,
# subcommands, exit codes, routes, gRPC methods and schemas, metric families, log messages and files.
# Usage: tools/check/surface.sh BIN > surface.txt. Starts members on free ports of 127.0.0.1 in a new directory, probes them and stops
# them. Takes two minutes on an idle machine. Needs node, curl and grpcurl (GRPCURL=path). Names that --help does not show are
# listed at the end of this file; add new ones there. tools/check/surface-lost.mjs compares two outputs.
set -u; export LC_ALL=C
BIN=$(realpath -s "${1:?usage: surface.sh BIN}"); SELF=$(realpath "$0")
GRPCURL=${GRPCURL:-$(command -v grpcurl || echo "$(dirname "$SELF")/bin/grpcurl")}
for tool in node curl "$GRPCURL"; do command -v "$tool" >/dev/null || { echo "surface.sh: $tool is missing" >&2; exit 2; }; done
W=$(mktemp -d); cd "$W" || exit 2; pids=()
trap 'for p in "${pids[@]}"; do kill -9 "$p" 2>/dev/null; done; cd /; rm -rf "$W"' EXIT
for v in $(env | sed -n 's/^\(ETCD_[A-Z_]*\|GOFAIL_[A-Z_]*\|NODE_OPTIONS\|NODE_ENV\|[a-zA-Z]*_proxy\|[A-Z]*_PROXY\)=.*/\1/p'); do unset "$v"; done
H=127.0.0.1
# Eleven free ports below the ephemeral range, where an outgoing connection could take one before it is used. The manual's
# ports start at 12379, and those of the test suites at 20000.
read -ra P < <(node -e '
const { createServer } = require("node:net")
const isFree = (port) => new Promise((done) => {
  const server = createServer().on("error", () => done(false))
  server.listen(port, "127.0.0.1", () => server.close(() => done(true)))
})
async function main() {
  const ports = []
  for (let port = 10100 + (process.pid % 100) * 20; ports.length < 11; port++) if (await isFree(port)) ports.push(port)
  console.log(ports.join(" "))
}
main()')
title() { printf '\n## %s\n' "$1"; }
list() { sed -n "/^#:$1\$/,/^#:end\$/p" "$SELF" | sed '1d;$d;s/^#//'; }
# Masks ports, paths, ids and versions, which differ between runs.
plain() { sed -E "s#\b(${P[0]}|${P[1]}|${P[2]}|${P[3]}|${P[4]}|${P[5]}|${P[6]}|${P[7]}|${P[8]}|${P[9]}|${P[10]})\b#PORT#g; s#$W#DIR#g; s/\b[0-9a-f]{12,16}\b/ID/g; s/\b[0-9]{15,20}\b/ID/g; s/v[0-9]+\.[0-9]+\.[0-9]+\b/vX/g; s#linux/[a-z0-9]+#OS/ARCH#; s/term [0-9]+/term N/g; s/[0-9-]{10}T[0-9:.]+Z/TIME/g"; }
run() { timeout 60 "$BIN" "$@" </dev/null; }
# Starts BIN with the flags given; LOG line to wait for first.
start() { # NAME LINE FLAGS...
  local name=$1 line=$2; shift 2
  "$BIN" "$@" </dev/null >"$name.out" 2>"$name.log" & pid=$!; pids+=("$pid")
  for _ in $(seq 600); do
    grep -qF -- "$line" "$name.log" "$name.out" && return 0
    kill -0 "$pid" 2>/dev/null || break; sleep 0.1
  done
  echo "DID NOT START: $name"; tail -n 2 "$name.log" | plain; return 1
}
stop() { kill -"$1" "$pid" 2>/dev/null; wait "$pid" 2>/dev/null; echo "ended by SIG$1: status $?"; }

title 'Package'
node -e '
const fs=require("fs"),path=require("path");let d=path.dirname(fs.realpathSync(process.argv[1]));
while(d!=="/"&&!(fs.existsSync(d+"/package.json")&&JSON.parse(fs.readFileSync(d+"/package.json")).name))d=path.dirname(d);
if(d!=="/"){const j=JSON.parse(fs.readFileSync(d+"/package.json"));for(const k of ["name","type","engines","bin","exports","main","types","os","cpu"])console.log(k+": "+JSON.stringify(j[k]))}' "$BIN"
title 'etcd --version'; run --version 2>&1 | plain
title 'etcd --help, standard output'; run --help 2>/dev/null >help.txt; cat help.txt
title 'etcd --help, standard error'; run --help 2>&1 >/dev/null
for sub in $(list subcommands | tr ' ' '+'); do title "etcd ${sub//+/ }"; run ${sub//+/ } 2>&1 | plain; echo "status ${PIPESTATUS[0]}"; done

{ sed -nE 's/^  --([^ ]+).*/\1/p' help.txt; list flags; } | sort -u >flags.txt
title "Flags that are known but not in --help ($(grep -c '^  --' help.txt) are there)"
# Every run fails: by the flag itself, or by --initial-cluster-state.
flag() { timeout 60 "$BIN" "--$1=%zz" --initial-cluster-state=%zz </dev/null 2>&1 | grep -v "Running: " | head -n 1 | sed -E "s/.*\"error\":\"(.*)\"\}\$/\1/; s/^invalid value .%zz. for flag -initial-cluster-state: .*/taken/; s/^/--$1: /"; }
env_of() { echo "ETCD_$(echo "$1" | tr 'a-z-' 'A-Z_')"; }
key() { # a.b -> a: {b: VALUE}
  local text="${1//./: {}: $2" dots="${1//[^.]/}"
  echo "$text${dots//./\}}" >"key-$1.yml"
  [ "$1" = listen-peer-urls ] || echo 'listen-peer-urls: "%zz"' >>"key-$1.yml"
  timeout 60 "$BIN" --config-file "key-$1.yml" </dev/null 2>&1 | tail -n 1 | sed -nE "s/.*cannot unmarshal array into Go struct field ([^ ]+) of type ([^\"]+).*/$1: \2/p"; }
export -f flag key; export BIN
sed -nE 's/^  --([^ ]+).*/\1/p' help.txt | sort | comm -13 - flags.txt | xargs -P 3 -I{} bash -c 'flag {} >flag-{}.txt'; cat flag-*.txt | plain | sort -u
title 'Environment variables known'
env $(while read -r f; do echo "$(env_of "$f")=%zz"; done <flags.txt) ETCD_SURELY_UNKNOWN=1 timeout 60 "$BIN" </dev/null 2>&1 | sed -nE 's/.*"unrecognized environment variable","environment-variable":"([^=]+)=.*/\1/p' | sort >unknown.txt
while read -r f; do env_of "$f"; done <flags.txt | sort -u | comm -23 - unknown.txt
title 'Keys of --config-file, with their types'
{ cat flags.txt; list keys; } | sort -u >keys.txt
xargs -P 4 -I{} bash -c 'key {} "[[1]]" >keytype-{}.txt' <keys.txt; cat keytype-*.txt | plain | sort -u

title 'Exit codes'
code() { local what=$1; shift; timeout 60 "$@" </dev/null >code.log 2>&1; echo "$what: $? $(tail -n 1 code.log | grep -oE '"(msg|error)":"([^"\\]|\\.)*"' | plain | tr '\n' ' ')"; }
U="--listen-client-urls=http://$H:${P[0]} --advertise-client-urls=http://$H:${P[0]} --listen-peer-urls=http://$H:${P[1]} --initial-advertise-peer-urls=http://$H:${P[1]} --initial-cluster=default=http://$H:${P[1]}"
code 'unknown flag' "$BIN" --surely-unknown; code 'unknown word' "$BIN" surely-unknown
code 'flag without a value' "$BIN" --name; code 'no such config file' "$BIN" --config-file "$W/none.yml"
: >file; code 'data directory below a file' "$BIN" $U --data-dir "$W/file/d"
code 'name not in --initial-cluster' "$BIN" $U --name other --data-dir "$W/other"
code 'flag that is refused' "$BIN" $U --log-rotation-config-json='{"maxsize": 1}' --enable-log-rotation --data-dir "$W/refused"

title 'A member: files that a first start and 60 writes make'
start member 'ready to serve client requests' $U --data-dir "$W/m" --snapshot-count 20 --listen-metrics-urls "http://$H:${P[2]}" || exit 1
code 'port that is taken' "$BIN" $U --data-dir "$W/taken"
for i in $(seq 60); do curl -s -o /dev/null -XPUT "http://$H:${P[0]}/v2/keys/dir/k$((i % 5))" -d value=v; done
for _ in $(seq 30); do sleep 1; compgen -G 'm/member/snap/*.snap' >/dev/null && break; done
( cd m && find . -printf '%M %P\n' | sed -E 's/[0-9a-f]{16}/HEX16/g; s/[0-9]{6}/NUM6/g' | sort -u -k2 )

# METHOD PATH -> status, content type, header names, shape of JSON
cat >shape.cjs <<'JS'
const shape = (v, depth = 0) => Array.isArray(v) ? `[${v.length ? shape(v[0], depth + 1) : ''}]`
  : v !== null && typeof v === 'object' ? `{${Object.keys(v).sort().map((k) => `${/^[0-9a-f]{12,16}$/.test(k) ? 'ID' : k}:${shape(v[k], depth + 1)}`).join(',')}}` : typeof v
let text = ''; process.stdin.on('data', (c) => (text += c)).on('end', () => {
  try { const v = JSON.parse(text); console.log(typeof v === 'object' ? `  ${shape(v)}` : '') } catch { const l = text.split('\n')[0]; console.log(text.length < 400 && l ? `  '${l}'` : '') }
})
JS
probe() { # PORT "METHOD PATH DATA"
  local method path data; read -r method path data <<<"$2"
  local args=(-s -m 30 -X "$method" -D head.txt -o body.txt); [ "$method" = HEAD ] && args=(-s -m 30 -I -D head.txt -o body.txt)
  [ -n "$data" ] && args+=(--data "$data"); [ "${data:0:1}" = '{' ] && args+=(-H 'Content-Type: application/json')
  : >body.txt; : >head.txt; curl "${args[@]}" "http://$H:$1$path"
  printf '%s %s -> %s%s\n' "$method" "$path" "$(tr -d '\r' <head.txt | awk 'NR==1{s=$2} tolower($1)=="content-type:"{sub(/^[^ ]* /,"");t=$0} END{print (s==""?"no answer":s), t}')" \
    "$(tr -d '\r' <head.txt | sed -nE 's/^([A-Za-z0-9-]+):.*/\1/p' | grep -viE '^(date|content-type|content-length|connection|keep-alive|transfer-encoding)$' | sort -u | tr '\n' ' ' | sed 's/ $//;s/^\(..*\)$/ [\1]/')"
  [ "$method" = HEAD ] || node shape.cjs <body.txt | grep . | plain | sed -E 's/"[0-9]+"/N/g'
}
routes() { title "$1"; while IFS= read -r line; do probe "$2" "$line"; done < <(list "$3"); }
routes 'HTTP on the client port' ${P[0]} client
routes 'HTTP on the peer port' ${P[1]} peer
routes 'HTTP on --listen-metrics-urls' ${P[2]} metrics
families() { curl -s -m 30 "http://$H:$1" | sed -nE 's/^# TYPE //p' | sort -u; }
title 'Metrics of a member'; families ${P[2]}/metrics

title 'gRPC services and methods, and how each answers an empty request'
G="$GRPCURL -plaintext -max-time 30"
$G $H:${P[0]} list | sort >services.txt
while read -r s; do $G $H:${P[0]} list "$s" | sort; done <services.txt >methods.txt
while read -r m; do
  # Calls that never return get a short deadline; the others must not time out on a busy machine.
  case $m in
    *ServerReflectionInfo) echo "$m"; continue ;;
    *.Watch | *.Observe | *.Lock | *.Calls) seconds=6 ;;
    *) seconds=30 ;;
  esac
  echo "$m $($GRPCURL -plaintext -max-time $seconds -d '{}' $H:${P[0]} "$m" 2>&1 | sed -nE 's/^  (Code|Message): +//p' | plain | tr '\n' ' ' | sed -E 's/context deadline exceeded|received context error.*|stream terminated by.*//')"
done <methods.txt
title 'gRPC schemas'
while read -r s; do $G -proto-out-dir "$W/proto" $H:${P[0]} describe "$s" </dev/null >/dev/null 2>&1; done <services.txt
( cd proto 2>/dev/null && find . -name '*.proto' -not -path './google/*' | sort | while read -r f; do echo "# $f"; grep -vE '^\s*(//.*)?$' "$f"; done )
title 'A member: messages of its log, from start to end'
stop TERM
node -e '
const out=new Set();for(const l of require("fs").readFileSync("member.log","utf8").split("\n")){if(!l)continue;let j;try{j=JSON.parse(l)}catch{out.add("not JSON: "+l);continue}
const {level,ts,msg,caller,...rest}=j;if(/missing from unstable|slow|too long|took|overloaded|Msg(Pre)?Vote|compact|snapshot|purge|heartbeat|leader changed|request stats|clock/i.test(msg))continue;out.add(`${level} ${msg} {${Object.keys(rest).sort()}}`)}
console.log([...out].join("\n"))' | plain | sed -E 's/\[peers.*//; s/voters=\([0-9A-Z ]*\)/voters=(..)/' | sort -u
start again 'ready to serve client requests' $U --data-dir "$W/m" && stop INT
title 'Names of failpoints (GOFAIL_HTTP)'
export GOFAIL_HTTP=$H:${P[3]}; start fail 'ready to serve client requests' $U --data-dir "$W/m"; unset GOFAIL_HTTP
curl -s -m 30 "http://$H:${P[3]}/" | sed 's/=.*//' | sort; member=$pid
title 'etcd grpc-proxy start'
start gp 'started gRPC proxy' grpc-proxy start --endpoints "$H:${P[0]}" --listen-addr "$H:${P[4]}" --advertise-client-url "$H:${P[4]}" || sleep 2
proxy=$pid; while IFS= read -r line; do probe ${P[4]} "$line"; done < <(list proxy)
families ${P[4]}/proxy/metrics; $G $H:${P[4]} list 2>&1 | sort | head -n 20
pid=$proxy; stop TERM
title 'etcd gateway start'
start gw 'ready to proxy client requests' gateway start --endpoints "$H:${P[0]}" --listen-addr "$H:${P[5]}"; probe ${P[5]} 'GET /version'; stop TERM
title 'etcd discovery serve'
start ds 'serving discovery' discovery serve --addr "$H:${P[6]}" --etcd "http://$H:${P[0]}"
while IFS= read -r line; do probe ${P[6]} "$line"; done < <(list discovery) | sed -E 's/[0-9a-f]{32}/TOKEN/g'
families ${P[6]}/metrics; stop TERM
title 'etcd --proxy on'
start v2p 'v2 proxy started listening on client requests' --proxy on --data-dir "$W/p" --listen-client-urls "http://$H:${P[7]}" --initial-cluster "default=http://$H:${P[1]}"
while IFS= read -r line; do probe ${P[7]} "$line"; done < <(list v2proxy); stop TERM
( cd p && find . -printf '%M %P\n' | sort -u -k2 )
pid=$member; stop TERM
exit 0
#:subcommands
#gateway
#gateway --help
#gateway start --help
#grpc-proxy
#grpc-proxy --help
#grpc-proxy start --help
#discovery
#discovery --help
#discovery serve --help
#migrate-v2
#migrate-v2 --help
#help
#:end
#:flags
#addr
#advertise-client-urls
#auth-token
#auth-token-ttl
#auto-compaction-mode
#auto-compaction-retention
#auto-tls
#backend-batch-interval
#backend-batch-limit
#backend-bbolt-freelist-type
#bcrypt-cost
#bind-addr
#bootstrap-defrag-threshold-megabytes
#ca-file
#cert-file
#cipher-suites
#client-cert-allowed-hostname
#client-cert-auth
#client-cert-file
#client-crl-file
#client-key-file
#cluster-active-size
#cluster-remove-delay
#cluster-sync-interval
#compact-hash-check-time
#compaction-batch-limit
#compaction-sleep-interval
#config
#config-file
#corrupt-check-time
#cors
#data-dir
#debug
#discovery
#discovery-cacert
#discovery-cert
#discovery-dial-timeout
#discovery-endpoints
#discovery-fallback
#discovery-insecure-skip-tls-verify
#discovery-insecure-transport
#discovery-keepalive-time
#discovery-keepalive-timeout
#discovery-key
#discovery-password
#discovery-proxy
#discovery-request-timeout
#discovery-srv
#discovery-srv-name
#discovery-token
#discovery-user
#distributed-tracing-address
#distributed-tracing-instance-id
#distributed-tracing-sampling-rate
#distributed-tracing-service-name
#downgrade-check-time
#election-timeout
#enable-distributed-tracing
#enable-grpc-gateway
#enable-log-rotation
#enable-pprof
#enable-v2
#experimental-auto-compaction-retention
#experimental-backend-bbolt-freelist-type
#experimental-bootstrap-defrag-threshold-megabytes
#experimental-compact-hash-check-enabled
#experimental-compact-hash-check-time
#experimental-compaction-batch-limit
#experimental-compaction-sleep-interval
#experimental-corrupt-check-time
#experimental-distributed-tracing-address
#experimental-distributed-tracing-instance-id
#experimental-distributed-tracing-sampling-rate
#experimental-distributed-tracing-service-name
#experimental-downgrade-check-time
#experimental-enable-distributed-tracing
#experimental-enable-lease-checkpoint
#experimental-enable-lease-checkpoint-persist
#experimental-enable-v2v3
#experimental-gRPC-addr
#experimental-initial-corrupt-check
#experimental-max-learners
#experimental-memory-mlock
#experimental-peer-skip-client-san-verification
#experimental-snapshot-catchup-entries
#experimental-stop-grpc-service-on-defrag
#experimental-txn-mode-write-with-shared-buffer
#experimental-v3demo
#experimental-warning-apply-duration
#experimental-warning-unary-request-duration
#experimental-watch-progress-notify-interval
#feature-gates
#force
#force-new-cluster
#grpc-keepalive-interval
#grpc-keepalive-min-time
#grpc-keepalive-timeout
#heartbeat-interval
#host-whitelist
#initial-advertise-peer-urls
#initial-cluster
#initial-cluster-state
#initial-cluster-token
#initial-election-tick-advance
#key-file
#listen-client-http-urls
#listen-client-urls
#listen-metrics-urls
#listen-peer-urls
#log-format
#log-level
#log-output
#log-outputs
#log-package-levels
#log-rotation-config-json
#logger
#max-concurrent-streams
#max-learners
#max-request-bytes
#max-result-buffer
#max-retry-attempts
#max-snapshots
#max-txn-ops
#max-wals
#memory-mlock
#metrics
#name
#peer-addr
#peer-auto-tls
#peer-bind-addr
#peer-ca-file
#peer-cert-allowed-cn
#peer-cert-allowed-hostname
#peer-cert-file
#peer-client-cert-auth
#peer-client-cert-file
#peer-client-key-file
#peer-crl-file
#peer-election-timeout
#peer-heartbeat-interval
#peer-key-file
#peer-skip-client-san-verification
#peer-trusted-ca-file
#peers
#peers-file
#pre-vote
#proxy
#proxy-dial-timeout
#proxy-failure-wait
#proxy-read-timeout
#proxy-refresh-interval
#proxy-write-timeout
#quota-backend-bytes
#raft-read-timeout
#raft-write-timeout
#retry-interval
#self-signed-cert-validity
#snapshot
#snapshot-catchup-entries
#snapshot-count
#socket-reuse-address
#socket-reuse-port
#strict-reconfig-check
#test.coverprofile
#test.outputdir
#tls-max-version
#tls-min-version
#trusted-ca-file
#unsafe-no-fsync
#v
#v2-deprecation
#vv
#wal-dir
#warning-apply-duration
#warning-unary-request-duration
#watch-progress-notify-interval
#:end
#:keys
#advertise-client-urls
#auth-token
#auth-token-ttl
#auto-compaction-mode
#auto-compaction-retention
#backend-batch-interval
#backend-batch-limit
#backend-bbolt-freelist-type
#bcrypt-cost
#bootstrap-defrag-threshold-megabytes
#cipher-suites
#client-transport-security.allowed-hostname
#client-transport-security.auto-tls
#client-transport-security.cert-file
#client-transport-security.client-cert-auth
#client-transport-security.client-cert-file
#client-transport-security.client-key-file
#client-transport-security.key-file
#client-transport-security.trusted-ca-file
#compact-hash-check-time
#compaction-batch-limit
#compaction-sleep-interval
#corrupt-check-time
#cors
#data-dir
#debug
#discovery
#discovery-config.client.auth.password
#discovery-config.client.auth.username
#discovery-config.client.dial-timeout
#discovery-config.client.endpoints
#discovery-config.client.keepalive-time
#discovery-config.client.keepalive-timeout
#discovery-config.client.request-timeout
#discovery-config.client.secure.cacert
#discovery-config.client.secure.cert
#discovery-config.client.secure.insecure-skip-tls-verify
#discovery-config.client.secure.insecure-transport
#discovery-config.client.secure.key
#discovery-config.token
#discovery-fallback
#discovery-proxy
#discovery-srv
#discovery-srv-name
#distributed-tracing-address
#distributed-tracing-instance-id
#distributed-tracing-sampling-rate
#distributed-tracing-service-name
#downgrade-check-time
#election-timeout
#enable-distributed-tracing
#enable-grpc-gateway
#enable-log-rotation
#enable-pprof
#enable-v2
#experimental-backend-bbolt-freelist-type
#experimental-bootstrap-defrag-threshold-megabytes
#experimental-compact-hash-check-enabled
#experimental-compact-hash-check-time
#experimental-compaction-batch-limit
#experimental-compaction-sleep-interval
#experimental-corrupt-check-time
#experimental-distributed-tracing-address
#experimental-distributed-tracing-instance-id
#experimental-distributed-tracing-sampling-rate
#experimental-distributed-tracing-service-name
#experimental-downgrade-check-time
#experimental-enable-distributed-tracing
#experimental-enable-lease-checkpoint
#experimental-enable-lease-checkpoint-persist
#experimental-enable-v2v3
#experimental-initial-corrupt-check
#experimental-max-learners
#experimental-memory-mlock
#experimental-peer-skip-client-san-verification
#experimental-snapshot-catch-up-entries
#experimental-stop-grpc-service-on-defrag
#experimental-txn-mode-write-with-shared-buffer
#experimental-warning-apply-duration
#experimental-warning-unary-request-duration
#experimental-watch-progress-notify-interval
#feature-gates
#force-new-cluster
#grpc-keepalive-interval
#grpc-keepalive-min-time
#grpc-keepalive-timeout
#heartbeat-interval
#host-whitelist
#initial-advertise-peer-urls
#initial-cluster
#initial-cluster-state
#initial-cluster-token
#initial-election-tick-advance
#listen-client-http-urls
#listen-client-urls
#listen-metrics-urls
#listen-peer-urls
#log-format
#log-level
#log-outputs
#log-package-levels
#log-rotation-config-json
#logger
#max-concurrent-streams
#max-learners
#max-request-bytes
#max-snapshots
#max-txn-ops
#max-wals
#memory-mlock
#metrics
#name
#peer-transport-security.allowed-cn
#peer-transport-security.allowed-hostname
#peer-transport-security.auto-tls
#peer-transport-security.cert-file
#peer-transport-security.client-cert-auth
#peer-transport-security.client-cert-file
#peer-transport-security.client-key-file
#peer-transport-security.key-file
#peer-transport-security.skip-client-san-verification
#peer-transport-security.trusted-ca-file
#pre-vote
#proxy
#proxy-dial-timeout
#proxy-failure-wait
#proxy-read-timeout
#proxy-refresh-interval
#proxy-write-timeout
#quota-backend-bytes
#self-signed-cert-validity
#snapshot-catchup-entries
#snapshot-count
#socket-options.reuse-address
#socket-options.reuse-port
#strict-reconfig-check
#tls-max-version
#tls-min-version
#unsafe-no-fsync
#v2-deprecation
#wal-dir
#warning-apply-duration
#warning-unary-request-duration
#watch-progress-notify-interval
#:end
#:client
#GET /
#GET /health
#HEAD /health
#POST /health
#GET /health?serializable=true
#GET /health?exclude=NOSPACE
#GET /livez
#GET /livez?verbose
#GET /livez/serializable_read
#GET /readyz
#GET /readyz?verbose
#GET /readyz/data_corruption
#GET /readyz/serializable_read
#GET /readyz/linearizable_read
#GET /readyz/non_learner
#GET /version
#GET /metrics
#GET /debug/vars
#GET /debug/pprof/
#GET /debug/requests
#GET /config/local/log
#GET /v2
#GET /v2/machines
#GET /v2/members
#GET /v2/members/leader
#POST /v2/members {"peerURLs":["nonsense"]}
#GET /v2/stats/self
#GET /v2/stats/leader
#GET /v2/stats/store
#GET /v2/keys
#GET /v2/keys/dir
#GET /v2/keys/none
#GET /v2/keys/?recursive=true&sorted=true
#PUT /v2/keys/a value=1
#PUT /v2/keys/a?prevExist=true value=2
#PUT /v2/keys/a?prevExist=false value=2
#PUT /v2/keys/a?prevValue=wrong value=2
#PUT /v2/keys/a value=1&ttl=100
#POST /v2/keys/queue value=1
#GET /v2/keys/a?quorum=true
#GET /v2/keys/a?wait=true&waitIndex=1
#DELETE /v2/keys/a
#DELETE /v2/keys/dir
#DELETE /v2/keys/dir?recursive=true
#PATCH /v2/keys/a
#OPTIONS /v2/keys/a
#GET /v2/auth/enable
#GET /v2/auth/users
#GET /v2/auth/users/none
#PUT /v2/auth/users/u {"user":"u","password":"p"}
#GET /v2/auth/users/u
#GET /v2/auth/roles
#GET /v2/auth/roles/none
#PUT /v2/auth/roles/r {"role":"r"}
#GET /v2/auth/roles/r
#PUT /v2/auth/enable
#POST /v3/kv/range {"key":"YQ=="}
#POST /v3beta/kv/range {"key":"YQ=="}
#GET /v3/kv/range
#GET /nonsense
#:end
#:peer
#GET /
#GET /version
#GET /members
#POST /members/promote/1
#GET /members/hashkv
#POST /leases
#POST /leases/internal
#GET /downgrade/enabled
#GET /raft
#POST /raft
#GET /raft/probing
#POST /raft/snapshot
#GET /raft/stream/message/1
#GET /raft/stream/msgapp/1
#GET /health
#GET /metrics
#GET /v2/keys
#GET /nonsense
#:end
#:metrics
#GET /
#GET /health
#GET /livez
#GET /readyz
#GET /metrics
#GET /version
#GET /v2/keys
#:end
#:proxy
#GET /health
#GET /proxy/health
#GET /metrics
#GET /proxy/metrics
#GET /debug/vars
#GET /version
#GET /nonsense
#:end
#:discovery
#GET /
#GET /health
#GET /metrics
#GET /new
#GET /new?size=3
#GET /new?size=nonsense
#PUT /new
#GET /nonsense
#:end
#:v2proxy
#GET /version
#GET /health
#GET /metrics
#GET /v2/keys
#GET /v2/config/local/proxy
#PUT /v2/keys/a value=1
#:end
