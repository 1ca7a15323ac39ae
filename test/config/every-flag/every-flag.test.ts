// Goal: no flag is silently ignored. Method: each flag in the table either has a test of its
// effect, or is warned about, rejected or ignored as in etcd. A new flag fails here until it is
// listed.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { limitationOf } from '../../../src/config/flags/availability.js'
import { findFlag, flagTable, type NamedFlag } from '../../../src/config/flags/flag-table.js'
import { settingName } from '../../../src/config/settings-argv.js'
import { configOf, given } from '../given.js'
import { codeOf } from './code-of.js'

/** Flags by the test file that shows their effect, below `test/`. */
const SHOWN_IN: Readonly<Record<string, string>> = {
  'platform/passwords/login-throttle': 'auth-failure-delay',
  'suites/interop/startup/runtime-tuning': 'runtime-tuning',
  'backup/encoded-backups': 'backup-compression backup-encryption-recipients',
  'backup/point-in-time': 'backup-retention',
  'config/sources/config-file': 'config-file',
  'cmd/etcd/check-config': 'check-config',
  'config/sections/join': 'join-user join-password',
  'config/sources/legacy-addresses': 'ca-file peer-ca-file',
  'config/verify-settings': 'logger experimental-auto-compaction-retention',
  'server/startup/before-serving': 'v2-deprecation',
  'discovery/v3-client': `
    discovery-dial-timeout discovery-keepalive-time discovery-keepalive-timeout`,
  'config/every-flag/answers': `
    cors audit-log audit-log-level audit-log-on-failure enable-grpc-gateway enable-console
    warning-apply-duration warning-unary-request-duration watch-progress-notify-interval`,
  'config/every-flag/connections': `
    listen-client-urls max-concurrent-streams grpc-keepalive-min-time socket-reuse-port socket-reuse-address
    experimental-set-member-localaddr`,
  'config/every-flag/elections': `
    heartbeat-interval election-timeout initial-election-tick-advance pre-vote leader-priority`,
  'config/every-flag/keepalive.alone': 'grpc-keepalive-interval grpc-keepalive-timeout',
  'config/every-flag/limits': `
    quota-backend-bytes max-txn-ops max-request-bytes strict-reconfig-check max-learners`,
  'config/every-flag/output': `
    log-outputs log-level log-format enable-log-rotation log-rotation-config-json debug
    log-output log-package-levels`,
  'config/every-flag/store': `
    snapshot-count backend-batch-interval backend-batch-limit compaction-batch-limit
    compaction-sleep-interval corrupt-check-time compact-hash-check-time
    bootstrap-defrag-threshold-megabytes feature-gates experimental-initial-corrupt-check
    experimental-stop-grpc-service-on-defrag auto-compaction-retention auto-compaction-mode`,
  'config/every-flag/tls': `
    auto-tls client-cert-allowed-cn peer-cert-file peer-key-file peer-client-cert-file peer-client-key-file
    peer-client-cert-auth peer-trusted-ca-file peer-cert-allowed-hostname
    peer-skip-client-san-verification self-signed-cert-validity cipher-suites tls-min-version
    tls-max-version listen-peer-urls initial-cluster`,
  'proxy/v2/v2-proxy': 'proxy-dial-timeout proxy-write-timeout proxy-read-timeout',
  'member/compose/restore-state': 'experimental-enable-lease-checkpoint-persist',
  'suites/interop/auth/clients': 'auth-token auth-token-ttl bcrypt-cost',
  'suites/interop/storage/backup-crash': 'backup-dir backup-interval backup-log-interval',
  'suites/interop/cluster/dead-members': 'replace-dead-members-after',
  'suites/interop/api/client-threads': 'client-threads',
  'suites/interop/cluster/corruption': 'experimental-compact-hash-check-enabled',
  'suites/interop/storage/disaster-recovery': 'initial-cluster-state force-new-cluster',
  'suites/interop/discovery/dns': 'discovery-srv discovery-srv-name',
  'suites/interop/discovery/v2': 'discovery discovery-fallback discovery-proxy',
  'suites/interop/discovery/v3': `
    discovery-token discovery-endpoints discovery-request-timeout discovery-insecure-transport
    discovery-insecure-skip-tls-verify discovery-cert discovery-key discovery-cacert
    discovery-user discovery-password`,
  'suites/interop/auth/port-access': 'listen-metrics-urls',
  'suites/interop/v2/etcd-2.3': 'experimental-v3demo',
  'suites/interop/commands/etcdutl': 'wal-dir',
  'suites/interop/clients/redirection': 'redirect-clients',
  'suites/interop/cluster/join': 'join join-token',
  'suites/interop/startup/legacy-flags': 'addr bind-addr peer-addr peer-bind-addr',
  'suites/interop/operations/memory-limit': 'memory-limit',
  'suites/interop/operations/metrics': 'metrics',
  'suites/interop/startup/package': 'version',
  'suites/interop/cluster/peer-oracle': 'initial-cluster-token',
  'suites/interop/operations/pprof': 'enable-pprof',
  'suites/interop/cluster/unreliable-peers': 'snapshot-catchup-entries',
  'suites/interop/storage/stored-data': 'data-dir',
  'suites/interop/auth/tls': 'cert-file key-file client-cert-auth trusted-ca-file peer-auto-tls',
  'suites/interop/auth/tls-http-endpoints': 'listen-client-http-urls',
  'suites/interop/auth/tls-revocation': 'client-crl-file',
  'suites/interop/operations/tracing': `
    enable-distributed-tracing distributed-tracing-address distributed-tracing-service-name
    distributed-tracing-instance-id distributed-tracing-sampling-rate`,
  'suites/interop/proxy/v2-proxy': 'proxy proxy-failure-wait proxy-refresh-interval',
  'suites/interop/v2/request-table': 'enable-v2',
  'suites/interop/auth/tls-client-verification': `
    client-cert-allowed-hostname peer-cert-allowed-cn host-whitelist peer-crl-file`,
  'suites/interop/storage/wire-entries': 'name initial-advertise-peer-urls advertise-client-urls',
  'member/cluster/downgrade-service': 'downgrade-check-time',
  'member/request-completion': 'experimental-enable-lease-checkpoint',
  'member/cluster/learner-promoter': 'auto-promote-learners permanent-learners',
  'net/peer/peer-transport': 'raft-read-timeout raft-write-timeout',
  'platform/tls/secure-server': 'certificate-recheck-interval',
  'platform/tls/tls': 'client-cert-file client-key-file',
  'server/maintenance/nospace-disarmer': 'auto-disarm-nospace',
  'suites/interop/cluster/pressure-compaction': 'pressure-compaction-retention',
  'server/recovery/self-repair': 'auto-repair',
  'member/raft/durable-log': 'max-snapshots max-wals',
  'store/wal/wal': 'unsafe-no-fsync',
}

const shownIn = new Map(
  Object.entries(SHOWN_IN).flatMap(([file, names]) =>
    names
      .trim()
      .split(/\s+/)
      .map((name) => [name, file] as const),
  ),
)

/** flag-table.test.ts shows that these cause a warning or an error that names them. */
const isUnmet = ({ feature }: NamedFlag): boolean => limitationOf(feature) !== undefined
/** etcd accepts these silently, or rejects them. */
const isOfHistory = ({ kind }: NamedFlag): boolean => kind === 'ignored' || kind === 'removed'

test('every flag is tested or known to be unsupported', () => {
  const without = flagTable.filter(
    (flag) => !shownIn.has(flag.name) && !isUnmet(flag) && !isOfHistory(flag),
  )
  expect(without.map(({ name }) => name)).toEqual([])
  expect([...shownIn.keys()].filter((name) => findFlag(name) === undefined)).toEqual([])
})

const root = join(import.meta.dirname, '../../..')

test.each([...shownIn])('--%s is used in %s', (name, file) => {
  const code = codeOf(join(root, 'test', `${file}.test.ts`))
  expect(new RegExp(`-${name}(?![\\w-])|\\b${settingName(name)}\\b`).test(code)).toBe(true)
})

test('a comment or a title does not count as a use', () => {
  const source = `// é --a
    describeWith([], '--b', () => test.each(['--used'])('--c', () => start('--given' /* --d */)))`
  expect(codeOf('a.ts', source).match(/--\w+/g)).toEqual(['--used', '--given'])
})

test('the server reads every field of its configuration, and not only to log it', () => {
  const words = new Set(
    readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('.ts') && !/^config\/|\/log-fields\.ts$/.test(path))
      .map((path) => readFileSync(join(root, 'src', path), 'utf8'))
      .filter((source) => /\bconfig\b/.test(source))
      .flatMap((source) => source.replaceAll(/^\s*(\/[/*]|\*).*$/gm, '').match(/\w+/g) ?? []),
  )
  expect(Object.keys(configOf(given([]))).filter((field) => !words.has(field))).toEqual([])
})
