// Goal: scripts that use the subcommands of a release keep working. Method: look up the flags from
// its help in the current tables.
import { expect, test } from 'vitest'
import { migrateCommand } from '../../src/cmd/etcd/migrate-v2/options.js'
import { discoveryCommand } from '../../src/discovery/service-flags.js'
import { grpcProxyCommand } from '../../src/proxy/grpc/grpc-proxy-settings.js'
import { gatewayCommand } from '../../src/proxy/tcp/gateway-settings.js'

const DISCOVERY = [
  'addr',
  'host',
  'etcd',
  'etcd-cacert',
  'etcd-cert',
  'etcd-key',
  'cert-file',
].concat(['key-file', 'data-dir', 'listen-client-url', 'listen-peer-url'])
const MIGRATION = ['from', 'to', 'prefix', 'strip', 'dry-run', 'state', 'follow', 'users'].concat([
  'overwrite',
  'cacert',
  'cert',
  'key',
  'from-user',
  'to-user',
])
const GATEWAY = [
  'discovery-srv',
  'discovery-srv-name',
  'endpoints',
  'insecure-discovery',
  'listen-addr',
  'retry-delay',
  'trusted-ca-file',
]
const GRPC_PROXY = [
  'advertise-client-url',
  'auto-tls',
  'cacert',
  'cert',
  'cert-file',
  'client-crl-file',
  'data-dir',
  'debug',
  'dial-keepalive-time',
  'dial-keepalive-timeout',
  'discovery-srv',
  'discovery-srv-name',
  'enable-pprof',
  'endpoints',
  'endpoints-auto-sync-interval',
  'experimental-enable-grpc-logging',
  'experimental-leasing-prefix',
  'experimental-serializable-ordering',
  'grpc-keepalive-interval',
  'grpc-keepalive-min-time',
  'grpc-keepalive-timeout',
  'insecure-discovery',
  'insecure-skip-tls-verify',
  'key',
  'key-file',
  'listen-addr',
  'listen-cipher-suites',
  'max-concurrent-streams',
  'max-recv-bytes',
  'max-send-bytes',
  'metrics-addr',
  'namespace',
  'permit-without-stream',
  'resolver-prefix',
  'resolver-ttl',
  'self-signed-cert-validity',
  'tls-max-version',
  'tls-min-version',
  'trusted-ca-file',
]

test.each([
  ['etcd discovery serve', discoveryCommand.commands?.[0], DISCOVERY],
  ['etcd migrate-v2', migrateCommand, MIGRATION],
  ['etcd gateway start', gatewayCommand.commands?.[0], GATEWAY],
  ['etcd grpc-proxy start', grpcProxyCommand.commands?.[0], GRPC_PROXY],
])('%s still has all its released flags', (_path, command, released) => {
  const flags = (command?.flags ?? []).filter(({ isHidden }) => isHidden !== true)
  expect(flags.map(({ name }) => name)).toEqual(expect.arrayContaining(released))
})
