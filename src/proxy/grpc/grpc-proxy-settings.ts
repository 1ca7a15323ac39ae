import type { Command } from '../../cli/command.js'
import {
  countFlag,
  durationFlag,
  type FlagValues,
  listFlag,
  numberFlag,
  switchFlag,
  textFlag,
  uint32Flag,
} from '../../cli/flag.js'
import { goQuote } from '../../cli/go-value.js'

/** `etcd grpc-proxy`. */
export const grpcProxyCommand: Command<true> = {
  use: 'grpc-proxy',
  short: 'grpc-proxy related command',
  commands: [
    {
      use: 'start',
      short: 'start the grpc proxy',
      run: true,
      flags: [
        textFlag('listen-addr', 'host:port to listen on', '127.0.0.1:23790'),
        textFlag('discovery-srv', 'domain whose SRV records name the endpoints'),
        textFlag('discovery-srv-name', 'suffix of the service names in the SRV records'),
        textFlag('metrics-addr', 'URL to serve the pages on besides'),
        switchFlag(
          'insecure-discovery',
          'take discovered endpoints without TLS, and without trying them',
        ),
        listFlag('endpoints', 'client endpoints of the cluster', '127.0.0.1:2379'),
        durationFlag(
          'endpoints-auto-sync-interval',
          'time between two looks at the members for endpoints (0: none)',
          '0s',
        ),
        durationFlag('dial-keepalive-time', 'time between pings to a member (0: none)', '0s'),
        durationFlag('dial-keepalive-timeout', 'time to wait for the answer to a ping', '20s'),
        switchFlag('permit-without-stream', 'ping members without calls under way too'),
        textFlag(
          'advertise-client-url',
          'address under which clients find the proxy',
          '127.0.0.1:23790',
        ),
        textFlag('resolver-prefix', 'prefix of the keys under which proxies register'),
        numberFlag('resolver-ttl', 'seconds after which a dead proxy is forgotten', 0),
        textFlag('namespace', 'prefix of all keys of the clients'),
        switchFlag('enable-pprof', 'profiles in the format of Go'),
        textFlag('data-dir', 'directory of generated certificates', 'default.proxy'),
        numberFlag('max-send-bytes', 'largest message to a member, bytes', 1572864),
        numberFlag('max-recv-bytes', 'largest message from a member, bytes', 2147483647),
        durationFlag('grpc-keepalive-min-time', 'shortest time between pings of a client', '5s'),
        durationFlag('grpc-keepalive-interval', 'time between pings (0: none)', '2h0m0s'),
        durationFlag('grpc-keepalive-timeout', 'time to wait for the answer (0: ever)', '20s'),
        textFlag('cert', 'certificate shown to the members'),
        textFlag('key', 'key of that certificate'),
        textFlag('cacert', 'authorities of the members'),
        switchFlag('insecure-skip-tls-verify', 'take any certificate of a member (for tests only)'),
        textFlag('cert-file', 'certificate shown to clients'),
        textFlag('key-file', 'key of that certificate'),
        textFlag('trusted-ca-file', 'authorities of the clients, who must then show a certificate'),
        listFlag('listen-cipher-suites', 'TLS 1.2 cipher suites for clients', ''),
        switchFlag('auto-tls', 'make a certificate for clients'),
        textFlag('client-crl-file', 'revoked certificates of clients'),
        countFlag('self-signed-cert-validity', 'validity of a made certificate, years', 1),
        textFlag('tls-min-version', 'lowest TLS version for clients', 'TLS1.2'),
        textFlag('tls-max-version', 'highest TLS version for clients'),
        switchFlag('experimental-serializable-ordering', 'no answer is older than one before it'),
        textFlag('experimental-leasing-prefix', 'prefix of leases on keys'),
        switchFlag('experimental-enable-grpc-logging', 'log every call'),
        switchFlag('debug', 'log more'),
        uint32Flag('max-concurrent-streams', 'open streams of one client', 4294967295),
      ],
    },
  ],
}

/** Why these flags cannot be run with, or `undefined`: by etcd's checks. */
export function grpcProxyProblem(values: FlagValues): string | undefined {
  const prefix = values.text('resolver-prefix')
  const ttl = values.number('resolver-ttl')
  const advertised = values.text('advertise-client-url')
  if (prefix !== '' && ttl < 1) return `invalid resolver-ttl ${ttl}`
  if (prefix === '' && ttl > 0) return `invalid resolver-prefix ${goQuote(prefix)}`
  if (prefix !== '' && advertised === '')
    return `invalid advertise-client-url ${goQuote(advertised)}`
  if (values.isOn('auto-tls') && values.number('self-signed-cert-validity') === 0)
    return 'selfSignedCertValidity is invalid,it should be greater than 0'
  return tlsProblem(values)
}

function tlsProblem(values: FlagValues): string | undefined {
  for (const name of ['tls-min-version', 'tls-max-version']) {
    const version = values.text(name)
    if (version !== '' && version !== 'TLS1.2' && version !== 'TLS1.3')
      return `unexpected TLS version ${goQuote(version)} (must be one of: TLS1.2, TLS1.3)`
  }
  const isPair = (cert: string, key: string): boolean =>
    (values.text(cert) === '') === (values.text(key) === '')
  for (const [cert, key] of [
    ['cert', 'key'],
    ['cert-file', 'key-file'],
  ] as const) {
    if (isPair(cert, key)) continue
    const shown = `key: ${values.text(key)}, cert: ${values.text(cert)}`
    return `KeyFile and CertFile must both be present[${shown}]`
  }
  return undefined
}
