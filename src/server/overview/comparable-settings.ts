/**
 * The security and backup settings of a member, in a form that is equal on members that behave
 * alike. Paths and addresses may differ between hosts, and may hold credentials, so none is
 * included. CA files and revocation lists are described by their contents in force.
 */
import { createHash } from 'node:crypto'
import { goDuration } from '../../base/format/go-duration.js'
import type { BackupConfig, ServerConfig, TlsConfig } from '../../config/server-config.js'
import { isSecure, type ServerUrl } from '../../config/urls/server-url.js'
import { OWN_PEER_NAMES } from '../../diagnosis/check-settings.js'
import { hasAllowlist } from '../../platform/tls/certificate-names.js'
import type { RevocationList } from '../../platform/tls/revocation-list.js'
import type { TlsIdentity } from '../../platform/tls/tls.js'
import type { Setting } from '../../wire/overviewpb.js'
import type { Identities } from '../tls/identities.js'

/** Values by flag name. A flag that has no effect on this member is left out. */
type Values = Readonly<Record<string, string | number | boolean>>

const NOT_SET = 'not set'

const listText = (items: readonly string[]): string => items.toSorted().join() || NOT_SET

/** `2 CAs (digest 1a2b3c4d)`. The items must be public. */
function digestText(items: readonly string[], noun: string): string {
  const digest = createHash('sha256').update(items.join()).digest('hex').slice(0, 8)
  return `${items.length} ${noun}${items.length === 1 ? '' : 's'} (digest ${digest})`
}

function urlsText(urls: readonly ServerUrl[]): string {
  if (urls.every(isSecure)) return 'TLS'
  return urls.some(isSecure) ? 'TLS and plaintext' : 'plaintext'
}

function revocationText(list: RevocationList | undefined): string {
  if (list === undefined) return NOT_SET
  const serials = list.currentSerials()
  return serials === undefined ? 'unreadable' : digestText([...serials], 'revoked certificate')
}

function tlsValues(side: 'client' | 'peer', tls: TlsConfig, identity?: TlsIdentity): Values {
  if (identity === undefined) return {}
  const prefix = side === 'peer' ? 'peer-' : ''
  const cas = [...new Set(identity.clientCas.map(({ fingerprint256 }) => fingerprint256))].sort()
  return {
    [`${prefix}auto-tls`]: tls.isAuto,
    [`${prefix}client-cert-auth`]: tls.certAuth,
    [`${prefix}trusted-ca-file`]: tls.trustedCaFile === '' ? NOT_SET : digestText(cas, 'CA'),
    [`${side}-crl-file`]: revocationText(identity.revocationList),
    [`${side}-cert-allowed-cn`]: listText(tls.allowedCommonNames),
    [`${side}-cert-allowed-hostname`]: listText(tls.allowedHostnames),
    ...(side === 'peer' && { 'peer-skip-client-san-verification': tls.skipClientSanVerification }),
  }
}

const protocolValues = (config: ServerConfig): Values => ({
  'tls-min-version': config.tlsVersionMin,
  'tls-max-version': config.tlsVersionMax ?? 'TLS1.3',
  'cipher-suites': listText(config.cipherSuites),
  'certificate-recheck-interval': goDuration(config.certificateRecheckIntervalMs),
})

/** These lists usually name the member itself. */
const allowlistText = (items: readonly string[]): string =>
  items.includes('*') ? '*' : items.length > 0 ? 'a list' : NOT_SET

function accessValues(config: ServerConfig): Values {
  const { audit, authToken } = config
  const isJwt = authToken.kind === 'jwt'
  return {
    'auth-token': isJwt ? `jwt with ${authToken.options.get('sign-method')}` : authToken.kind,
    ...(authToken.kind === 'simple' && { 'auth-token-ttl': config.authTokenTtlSeconds }),
    'auth-failure-delay': goDuration(config.authFailureDelayMs),
    'bcrypt-cost': config.bcryptCost,
    cors: allowlistText(config.corsOrigins),
    'host-whitelist': allowlistText(config.hostWhitelist),
    'enable-v2': config.enableV2,
    'enable-grpc-gateway': config.enableGrpcGateway,
    ...(config.enableGrpcGateway && { 'enable-console': config.enableConsole }),
    'enable-pprof': config.enablePprof,
    'audit-log': audit.output === '' ? NOT_SET : 'set',
    ...(audit.output !== '' && {
      'audit-log-level': audit.level,
      'audit-log-on-failure': audit.blocksOnFailure ? 'block' : 'drop',
    }),
  }
}

function backupValues(backups: BackupConfig | undefined): Values {
  if (backups === undefined) return { 'backup-dir': NOT_SET }
  const { location, recipients } = backups
  return {
    'backup-dir': location.startsWith('s3://') ? 'an S3 bucket' : 'a directory',
    'backup-encryption-recipients':
      recipients.length === 0 ? NOT_SET : digestText(recipients.toSorted(), 'key'),
    'backup-interval': goDuration(backups.intervalMs),
    'backup-log-interval': goDuration(backups.logIntervalMs),
    'backup-retention': backups.retention,
    'backup-compression': backups.isCompressed ? 'gzip' : 'none',
  }
}

/** The settings that `etcdctl doctor` compares. Reloads CA files and CRLs that have changed. */
export function comparableSettings(config: ServerConfig, identities: Identities): Setting[] {
  const { client, peer } = identities
  const { permanentLearners } = config
  const values = {
    'listen-client-urls': urlsText([...config.listenClientUrls, ...config.listenClientHttpUrls]),
    'listen-peer-urls': urlsText(config.listenPeerUrls),
    ...tlsValues('client', config.clientTls, client),
    ...tlsValues('peer', config.peerTls, peer),
    ...(peer && hasAllowlist(config.peerTls) && { [OWN_PEER_NAMES]: listText(peer.ownNames) }),
    ...((client ?? peer) && protocolValues(config)),
    ...accessValues(config),
    ...backupValues(config.backups),
    ...(permanentLearners.length > 0 && { 'permanent-learners': listText(permanentLearners) }),
  }
  return Object.entries(values).map(([name, value]) => ({ name, value: String(value) || NOT_SET }))
}
