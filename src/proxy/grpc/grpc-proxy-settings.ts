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
import { goQuote, INT64 } from '../../cli/go-value.js'
import { parseCount } from '../../config/flags/number-spellings.js'
import { subCommandProblem } from '../../config/protection/missing-protection.js'
import { endpointsProblem } from '../../config/protection/tls-port.js'
import type { Environment } from '../../config/sources/environment.js'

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
        textFlag('metrics-addr', 'additional URL on which to serve /metrics and /health'),
        switchFlag(
          'insecure-discovery',
          'accept discovered endpoints without TLS, and skip the connection check',
        ),
        listFlag('endpoints', 'client endpoints of the cluster', '127.0.0.1:2379'),
        durationFlag(
          'endpoints-auto-sync-interval',
          'interval for updating the endpoints from the member list (0: disabled)',
          '0s',
        ),
        durationFlag(
          'dial-keepalive-time',
          'interval of keepalive pings to a member (0: disabled)',
          '0s',
        ),
        durationFlag('dial-keepalive-timeout', 'timeout of a keepalive ping to a member', '20s'),
        switchFlag('permit-without-stream', 'ping members even when no calls are in flight'),
        textFlag(
          'advertise-client-url',
          'proxy address to advertise to clients',
          '127.0.0.1:23790',
        ),
        textFlag('resolver-prefix', 'prefix of the keys under which proxies register'),
        numberFlag('resolver-ttl', 'TTL of the proxy registration, in seconds', 0),
        textFlag('namespace', 'prefix added to all client keys'),
        switchFlag('enable-pprof', 'serve Go-format profiles at /debug/pprof'),
        textFlag('data-dir', 'directory of generated certificates', 'default.proxy'),
        numberFlag('max-send-bytes', 'largest message to a member, bytes', 1572864),
        numberFlag('max-recv-bytes', 'largest message from a member, bytes', 2147483647),
        textFlag(
          'memory-limit',
          "memory limit of the process, such as 512MiB (0: the container's limit)",
          '0',
        ),
        durationFlag('grpc-keepalive-min-time', 'minimum interval between client pings', '5s'),
        durationFlag(
          'grpc-keepalive-interval',
          'interval of keepalive pings to a client (0: disabled)',
          '2h0m0s',
        ),
        durationFlag(
          'grpc-keepalive-timeout',
          'timeout of a keepalive ping to a client (0: no timeout)',
          '20s',
        ),
        textFlag('cert', 'TLS client certificate for connections to members'),
        textFlag('key', 'private key for --cert'),
        textFlag('cacert', 'CA bundle for verifying members'),
        switchFlag(
          'insecure-skip-tls-verify',
          'skip verification of member certificates (for tests only)',
        ),
        textFlag('cert-file', 'TLS server certificate for client connections'),
        textFlag('key-file', 'private key for --cert-file'),
        textFlag(
          'trusted-ca-file',
          'CA bundle for verifying clients; requires client certificates',
        ),
        listFlag('listen-cipher-suites', 'TLS 1.2 cipher suites for clients', ''),
        switchFlag('auto-tls', 'generate a self-signed certificate for client connections'),
        textFlag('client-crl-file', 'revocation list (CRL) for client certificates'),
        countFlag('self-signed-cert-validity', 'validity of a generated certificate, in years', 1),
        textFlag('tls-min-version', 'lowest TLS version for clients', 'TLS1.2'),
        textFlag('tls-max-version', 'highest TLS version for clients'),
        switchFlag(
          'experimental-serializable-ordering',
          'never return a read with a lower revision than an earlier response',
        ),
        textFlag(
          'experimental-leasing-prefix',
          'key prefix of the leasing protocol, which caches linearizable reads',
        ),
        switchFlag('experimental-enable-grpc-logging', 'log every call'),
        switchFlag('debug', 'enable debug logging'),
        uint32Flag(
          'max-concurrent-streams',
          'maximum concurrent streams per client connection',
          4294967295,
        ),
      ],
    },
  ],
}

/** Validates the flags, first as etcd does. Returns the error message, or `undefined`. */
export function grpcProxyProblem(values: FlagValues, environment: Environment): string | undefined {
  const prefix = values.text('resolver-prefix')
  const ttl = values.number('resolver-ttl')
  const advertised = values.text('advertise-client-url')
  if (prefix !== '' && ttl < 1) return `invalid resolver-ttl ${ttl}`
  if (prefix === '' && ttl > 0) return `invalid resolver-prefix ${goQuote(prefix)}`
  if (prefix !== '' && advertised === '')
    return `invalid advertise-client-url ${goQuote(advertised)}`
  if (values.isOn('auto-tls') && values.number('self-signed-cert-validity') === 0)
    return 'selfSignedCertValidity is invalid,it should be greater than 0'
  const limit = goQuote(values.text('memory-limit'))
  if (memoryLimitOf(values) === undefined)
    return `invalid memory-limit ${limit}: write it as 512MiB or in bytes`
  return tlsProblem(values) ?? missingProtection(values, environment)
}

/** Why a protection that a flag or variable asks for would not be in effect. */
function missingProtection(values: FlagValues, environment: Environment): string | undefined {
  const has = (name: string): boolean => values.text(name) !== ''
  const hasTls = has('cert-file') || values.isOn('auto-tls')
  const needsFiles = ['trusted-ca-file', 'client-crl-file'].find(has)
  if (needsFiles !== undefined && !has('cert-file'))
    return `--${needsFiles} has no effect without --cert-file and --key-file: set them, or remove it`
  if (has('client-crl-file') && !has('trusted-ca-file'))
    return '--client-crl-file needs a CA file: set --trusted-ca-file to the CA that signs the client certificates'
  if (/^https:/i.test(values.text('metrics-addr')) && !hasTls)
    return '--metrics-addr is an https URL: set --cert-file and --key-file, or --auto-tls'
  const upstream = has('discovery-srv') ? undefined : ['cacert', 'cert'].find(has)
  const plain = upstream && endpointsProblem('endpoints', values.list('endpoints'))
  if (plain !== undefined) return `--${upstream} ${plain}`
  const provides = {
    'cert-file': ['cert-file', hasTls],
    'auto-tls': ['auto-tls', hasTls],
    'trusted-ca-file': ['trusted-ca-file', has('trusted-ca-file')],
    'client-cert-auth': ['trusted-ca-file', has('trusted-ca-file')],
    'client-crl-file': ['client-crl-file', has('client-crl-file')],
  } as const
  const address = values.text('listen-addr')
  return subCommandProblem({ command: 'grpc-proxy', address, provides }, environment)
}

/** `--memory-limit` in bytes; undefined if it is invalid. */
export function memoryLimitOf(values: FlagValues): number | undefined {
  const limit = parseCount(values.text('memory-limit'), INT64, 'bytes')
  return limit.kind === 'value' ? limit.value : undefined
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
