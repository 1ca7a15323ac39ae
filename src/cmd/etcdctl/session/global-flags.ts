import { durationFlag, type Flag, numberFlag, switchFlag, textFlag } from '../../../cli/flag.js'

/** Flags of every command. Each has a variable: `ETCDCTL_ENDPOINTS` sets `--endpoints`. */
export const GLOBAL_FLAGS: readonly Flag[] = [
  { name: 'endpoints', type: 'strings', default: '127.0.0.1:2379', help: 'gRPC endpoints' },
  switchFlag('debug', 'enable client-side debug logging'),
  textFlag(
    'write-out, w',
    'set the output format (fields, json, protobuf, simple, table)',
    'simple',
  ),
  switchFlag('hex', 'print byte strings as hex encoded strings'),
  durationFlag('dial-timeout', 'dial timeout for client connections', '2s'),
  durationFlag(
    'command-timeout',
    'timeout for short running command (excluding dial timeout)',
    '5s',
  ),
  durationFlag('keepalive-time', 'keepalive time for client connections', '2s'),
  durationFlag('keepalive-timeout', 'keepalive timeout for client connections', '6s'),
  switchFlag('insecure-transport', 'disable transport security for client connections', true),
  switchFlag(
    'insecure-discovery',
    'accept insecure SRV records describing cluster endpoints',
    true,
  ),
  switchFlag(
    'insecure-skip-tls-verify',
    'skip server certificate verification (CAUTION: this option should be enabled only for ' +
      'testing purposes)',
  ),
  textFlag('cert', 'identify secure client using this TLS certificate file'),
  textFlag('key', 'identify secure client using this TLS key file'),
  textFlag('cacert', 'verify certificates of TLS-enabled secure servers using this CA bundle'),
  textFlag('user', 'username[:password] for authentication (prompt if password is not supplied)'),
  textFlag(
    'password',
    "password for authentication (if this option is used, --user option shouldn't include " +
      'password)',
  ),
  textFlag('discovery-srv, d', 'domain name to query for SRV records describing cluster endpoints'),
  textFlag(
    'auth-jwt-token',
    'JWT token used for authentication (if this option is used, --user and --password should ' +
      'not be set)',
  ),
  numberFlag(
    'max-request-bytes',
    'client-side request send limit in bytes (if 0, it defaults to 2.0 MiB (2 * 1024 * 1024).)',
  ),
  numberFlag(
    'max-recv-bytes',
    'client-side response receive limit in bytes (if 0, it defaults to "math.MaxInt32")',
  ),
  textFlag('context', 'name of the context to use (see "etcdctl context")'),
  textFlag('discovery-srv-name', 'service name to query when using DNS discovery'),
]
