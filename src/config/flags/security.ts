import type { FlagRow } from './flag-definition.js'

/** TLS, HTTP origins and hosts. */
export const securityFlags = [
  {
    name: 'cert-file',
    kind: 'text',
    since: '2.3',
    yaml: ['client-transport-security', 'cert-file'],
    help: 'Certificate file of the client listeners.',
  },
  {
    name: 'key-file',
    kind: 'text',
    since: '2.3',
    yaml: ['client-transport-security', 'key-file'],
    help: 'Key file of the client listeners.',
  },
  {
    name: 'client-cert-auth',
    kind: 'boolean',
    since: '2.3',
    yaml: ['client-transport-security', 'client-cert-auth'],
    help: 'Require clients to present a trusted certificate.',
  },
  {
    name: 'client-cert-file',
    kind: 'text',
    since: '3.5',
    yaml: ['client-transport-security', 'client-cert-file'],
    help: 'Certificate that this member presents when it connects to itself. Empty: --cert-file.',
  },
  {
    name: 'client-key-file',
    kind: 'text',
    since: '3.5',
    yaml: ['client-transport-security', 'client-key-file'],
    help: 'Key file for --client-cert-file. Empty: --key-file.',
  },
  {
    name: 'client-crl-file',
    kind: 'text',
    since: '3.4',
    yaml: ['client-transport-security', 'crl-file'],
    differs: 'etcd has no file key for this setting.',
    help: 'Revocation list for client certificates.',
  },
  {
    name: 'client-cert-allowed-cn',
    kind: 'list',
    yaml: ['client-transport-security', 'allowed-cn'],
    differs: 'etcd has this setting only in the configuration file.',
    help: 'Allowed common names (CN) of client certificates.',
  },
  {
    name: 'client-cert-allowed-hostname',
    kind: 'list',
    since: '3.4',
    yaml: ['client-transport-security', 'allowed-hostname'],
    help: 'Allowed host names of client certificates.',
  },
  {
    name: 'trusted-ca-file',
    kind: 'text',
    since: '2.3',
    yaml: ['client-transport-security', 'trusted-ca-file'],
    help: 'Trusted CA file for client certificates.',
  },
  {
    name: 'auto-tls',
    kind: 'boolean',
    since: '3.4',
    yaml: ['client-transport-security', 'auto-tls'],
    help: 'Use TLS for clients, with a self-signed certificate generated at startup.',
  },
  {
    name: 'peer-cert-file',
    kind: 'text',
    since: '2.3',
    yaml: ['peer-transport-security', 'cert-file'],
    help: 'Certificate file of the peer listeners.',
  },
  {
    name: 'peer-key-file',
    kind: 'text',
    since: '2.3',
    yaml: ['peer-transport-security', 'key-file'],
    help: 'Key file of the peer listeners.',
  },
  {
    name: 'peer-client-cert-auth',
    kind: 'boolean',
    since: '2.3',
    yaml: ['peer-transport-security', 'client-cert-auth'],
    help: 'Require peers to present a trusted certificate.',
  },
  {
    name: 'peer-client-cert-file',
    kind: 'text',
    since: '3.5',
    yaml: ['peer-transport-security', 'client-cert-file'],
    help: 'Client certificate that this member presents to peers. Empty: --peer-cert-file.',
  },
  {
    name: 'peer-client-key-file',
    kind: 'text',
    since: '3.5',
    yaml: ['peer-transport-security', 'client-key-file'],
    help: 'Key file for --peer-client-cert-file. Empty: --peer-key-file.',
  },
  {
    name: 'peer-trusted-ca-file',
    kind: 'text',
    since: '2.3',
    yaml: ['peer-transport-security', 'trusted-ca-file'],
    help: 'Trusted CA file for peer certificates.',
  },
  {
    name: 'peer-cert-allowed-cn',
    kind: 'list',
    since: '3.4',
    yaml: ['peer-transport-security', 'allowed-cn'],
    help: 'Allowed common names (CN) of peer certificates.',
  },
  {
    name: 'peer-cert-allowed-hostname',
    kind: 'list',
    since: '3.4',
    yaml: ['peer-transport-security', 'allowed-hostname'],
    help: 'Allowed host names of peer certificates.',
  },
  {
    name: 'peer-auto-tls',
    kind: 'boolean',
    since: '3.4',
    yaml: ['peer-transport-security', 'auto-tls'],
    help: 'Use TLS between peers, with a self-signed certificate generated at startup.',
  },
  {
    name: 'self-signed-cert-validity',
    kind: 'unsigned',
    default: '1',
    since: '3.5',
    help: 'Validity of --auto-tls and --peer-auto-tls certificates, in years (at most 7000).',
  },
  {
    name: 'peer-crl-file',
    kind: 'text',
    since: '3.4',
    yaml: ['peer-transport-security', 'crl-file'],
    differs: 'etcd has no file key for this setting.',
    help: 'Revocation list for peer certificates.',
  },
  {
    name: 'certificate-recheck-interval',
    kind: 'duration',
    default: '0s',
    help:
      'Interval at which the certificates of open connections are verified again. Connections\n' +
      'with an expired or untrusted certificate are closed (0: never, as in etcd).',
  },
  {
    name: 'cipher-suites',
    kind: 'list',
    since: '3.4',
    help: 'TLS 1.2 cipher suites to allow, by their Go names. Empty: secure defaults.',
  },
  {
    name: 'cors',
    kind: 'origins',
    since: '2.3',
    help: 'Origins of the web pages that may use the HTTP API (*: all). Empty: only the console.',
  },
  {
    name: 'host-whitelist',
    kind: 'set',
    since: '3.4',
    help:
      'Allowed Host header values in plaintext HTTP requests (*: all). ' +
      'Empty: checks only browsers.',
  },
  {
    name: 'tls-min-version',
    kind: 'text',
    default: 'TLS1.2',
    since: '3.5',
    help: 'Minimum TLS version: TLS1.2 or TLS1.3.',
  },
  {
    name: 'tls-max-version',
    kind: 'text',
    since: '3.5',
    help: 'Maximum TLS version: TLS1.2 or TLS1.3. Empty: the highest supported.',
  },
] as const satisfies readonly FlagRow[]

/** Authentication tokens, passwords and the audit log. */
export const authFlags = [
  {
    name: 'auth-token',
    kind: 'text',
    default: 'simple',
    since: '3.4',
    help: "Authentication token type and options: 'simple', or 'jwt,...'.",
  },
  {
    name: 'bcrypt-cost',
    kind: 'unsigned',
    default: '10',
    since: '3.4',
    help: 'Cost of hashing passwords, from 4 to 31; each step doubles the time.',
  },
  {
    name: 'auth-token-ttl',
    kind: 'unsigned',
    default: '300',
    since: '3.4',
    unit: 's',
    goType: 'uint',
    help: 'Time for which an unused simple token stays valid, in seconds.',
  },
  {
    name: 'auth-failure-delay',
    kind: 'duration',
    default: '100ms',
    help:
      'Login delay for a user after five wrong passwords from one address.\n' +
      'Each further failure doubles it, up to 5s (0: no delay, as in etcd).',
  },
  {
    name: 'audit-log',
    kind: 'text',
    help: "Audit log file, or 'stderr', with one line per client request. Empty: disabled.",
  },
  {
    name: 'audit-log-level',
    kind: 'choice',
    default: 'write',
    choices: ['none', 'write', 'all', 'denied'],
    help: "Requests to record in --audit-log. 'write': writes and denied requests.",
  },
  {
    name: 'audit-log-on-failure',
    kind: 'choice',
    default: 'drop',
    choices: ['drop', 'block'],
    help:
      "If the audit log cannot be written: 'drop' and count records, or 'block' to reject " +
      'requests.',
  },
] as const satisfies readonly FlagRow[]
