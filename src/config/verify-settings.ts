import { goDuration } from '../base/format/go-duration.js'
import { goQuote } from '../cli/go-value.js'
import { HEALTH_INTERVAL_MS } from '../core/membership/reconfiguration.js'
import { isGateOn } from './flags/feature-gates.js'
import { parseAuthToken } from './sections/auth-token.js'
import { autoCompaction } from './sections/auto-compaction.js'
import { backupProblem } from './sections/backups.js'
import { joinProblem } from './sections/join.js'
import { LOG_LEVELS } from './sections/log-package-levels.js'
import { parseLogRotation } from './sections/log-rotation.js'
import { clientTlsProblem, peerTlsProblem } from './sections/tls.js'
import type { Settings } from './sources/settings.js'
import { advertiseProblem, bindProblem, urlTexts } from './urls/server-url.js'

/** Why the settings are invalid, in etcd's words. A `panic` exits without a log line. */
type SettingsProblem = Readonly<{ kind: 'error' | 'panic'; text: string }>

type Check = (settings: Settings) => string | undefined

export const ADVERTISE_CLIENT_MISSING =
  '--advertise-client-urls is required when --listen-client-urls is set explicitly'

const ELECTION_TIMEOUT_MS_MAX = 50_000
const TLS_VERSIONS: readonly string[] = ['', 'TLS1.2', 'TLS1.3']

const CLIENT_THREADS_MAX = 64

const clientThreads: Check = (settings) => {
  const count = settings.get('client-threads')
  return count >= -1 && count <= CLIENT_THREADS_MAX
    ? undefined
    : `--client-threads must be between -1 and ${CLIENT_THREADS_MAX}`
}

/** A number without a unit in a configuration file means nanoseconds, and would retain nothing. */
const PRESSURE_RETENTION_MS_MIN = 1000

const pressureCompaction: Check = (settings) => {
  const retentionMs = settings.get('pressure-compaction-retention')
  if (retentionMs === 0 || retentionMs >= PRESSURE_RETENTION_MS_MIN) return undefined
  const shortest = goDuration(PRESSURE_RETENTION_MS_MIN)
  return `--pressure-compaction-retention must be 0s, or at least ${shortest}`
}

/** The effective log outputs. */
export function logOutputs(settings: Settings): readonly string[] {
  const outputs = settings.get('log-outputs')
  return outputs.length === 0 ? ['default'] : outputs
}

const rotation: Check = (settings) => {
  if (!settings.get('enable-log-rotation')) return undefined
  const standard = ['default', 'stdout', 'stderr']
  const files = logOutputs(settings).filter((output) => !standard.includes(output))
  if (files.length > 1 || (files.length === 0 && logOutputs(settings).length === 1)) {
    return '--log-outputs requires a single file path when --log-rotate-config-json is defined'
  }
  const rules = parseLogRotation(settings.get('log-rotation-config-json'))
  return typeof rules === 'string' ? rules : undefined
}

const logging: Check = (settings) => {
  const logger = settings.get('logger')
  if (logger === 'capnslog') return '--logger=capnslog is removed in v3.5'
  if (logger !== 'zap') return `unknown logger option ${goQuote(logger)}`
  const outputs = logOutputs(settings)
  if (outputs.length > 1 && outputs.includes('default')) {
    return 'multi logoutput for "default" is not supported yet'
  }
  const rotationProblem = rotation(settings)
  if (rotationProblem !== undefined) return rotationProblem
  if (outputs.includes('')) return 'open sink "": open : no such file or directory'
  const format = settings.get('log-format')
  if (format === 'json' || format === 'console') return undefined
  return `unknown log format: ${format}, supported values json, console`
}

const logLevel: Check = (settings) => {
  const given = settings.get('log-level')
  const levels: readonly string[] = LOG_LEVELS
  const isKnown = given === '' || levels.includes(given) || levels.includes(given.toLowerCase())
  return isKnown ? undefined : `unrecognized level: ${goQuote(given)}`
}

const addresses: Check = (settings) => {
  const bind =
    bindProblem(settings.get('listen-peer-urls')) ??
    bindProblem(settings.get('listen-client-urls')) ??
    bindProblem(settings.get('listen-client-http-urls')) ??
    bindProblem(settings.get('listen-metrics-urls'))
  if (bind !== undefined) return bind
  const advertise = (
    name: 'initial-advertise-peer-urls' | 'advertise-client-urls',
    form: string,
  ): string | undefined => {
    const urls = settings.get(name)
    const problem = advertiseProblem(urls)
    const shown = goQuote(urlTexts(urls).join(','))
    return problem === undefined ? undefined : `--${name} ${shown} must be ${form} (${problem})`
  }
  const sockets = '"unix:/path/to/socket" or "unixs:/path/to/socket"'
  return (
    advertise('initial-advertise-peer-urls', '"host:port"') ??
    advertise('advertise-client-urls', `in the format "host:port", ${sockets}`)
  )
}

/** Settings that only v3 discovery uses. */
const v3DiscoveryTexts = [
  'discovery-token',
  'discovery-cert',
  'discovery-key',
  'discovery-cacert',
  'discovery-user',
  'discovery-password',
] as const

const bootstrap: Check = (settings) => {
  const state = settings.get('initial-cluster-state')
  if (state !== 'new' && state !== 'existing') return `unexpected clusterState ${goQuote(state)}`
  const joining = joinProblem(settings)
  if (joining !== undefined) return joining
  const endpoints = settings.get('discovery-endpoints')
  const ways = [
    settings.get('discovery') !== '',
    settings.get('initial-cluster') !== '',
    settings.get('discovery-srv') !== '',
    endpoints.length > 0,
  ]
  if (ways.filter((isSet) => isSet).length > 1) {
    // etcd 3.6 also lists "discovery", the v2 service, which 3.7 removed.
    const v2 = settings.get('discovery') === '' ? '' : ' "discovery",'
    const choice = `"initial-cluster",${v2} "discovery-endpoints" or "discovery-srv"`
    return `multiple discovery or bootstrap flags are set. Choose one of ${choice}`
  }
  const hasV2 = settings.get('discovery') !== '' || settings.get('discovery-proxy') !== ''
  const hasV3 = endpoints.length > 0 || v3DiscoveryTexts.some((name) => settings.get(name) !== '')
  if (hasV2 && hasV3) {
    return (
      'both v2 discovery settings (discovery, discovery-proxy) and v3 discovery ' +
      'settings (discovery-token, discovery-endpoints, discovery-cert, discovery-key, ' +
      'discovery-cacert, discovery-user, discovery-password) are set'
    )
  }
  if ((settings.get('discovery-token') !== '') !== endpoints.length > 0) {
    return 'both --discovery-token and --discovery-endpoints must be set'
  }
  const hasEmpty = endpoints.some((endpoint) => endpoint.trim() === '')
  return hasEmpty ? '--discovery-endpoints must not contain empty endpoints' : undefined
}

const timing: Check = (settings) => {
  const heartbeat = settings.get('heartbeat-interval')
  const election = settings.get('election-timeout')
  if (heartbeat === 0) return '--heartbeat-interval must be >0 (set to 0ms)'
  if (election === 0) return '--election-timeout must be >0 (set to 0ms)'
  const deadAfter = settings.get('replace-dead-members-after')
  if (deadAfter !== 0 && deadAfter < HEALTH_INTERVAL_MS)
    return `--replace-dead-members-after must be 0s, or at least ${goDuration(HEALTH_INTERVAL_MS)}`
  if (5 * heartbeat > election) {
    return (
      `--election-timeout[${election}ms] should be at least as 5 times as ` +
      `--heartbeat-interval[${heartbeat}ms]`
    )
  }
  if (election <= ELECTION_TIMEOUT_MS_MAX) return undefined
  return `--election-timeout[${election}ms] is too long, and should be set less than 50000ms`
}

/**
 * A node that may become a proxy needs no advertised client URL. With a file, the default applies.
 */
const advertiseClient: Check = (settings) => {
  if (settings.source === 'file') return undefined
  const isMissing =
    settings.isGiven('listen-client-urls') && !settings.isGiven('advertise-client-urls')
  const mayBeProxy =
    settings.get('proxy') !== 'off' ||
    (settings.get('discovery') !== '' && settings.get('discovery-fallback') === 'proxy')
  return isMissing && !mayBeProxy ? ADVERTISE_CLIENT_MISSING : undefined
}

const background: Check = (settings) => {
  const mode = settings.get('auto-compaction-mode')
  if (!['', 'periodic', 'revision'].includes(mode)) {
    return `unknown auto-compaction-mode ${goQuote(mode)}`
  }
  const tracing = 'distributed tracing configurition is not valid'
  const rate = settings.get('enable-distributed-tracing')
    ? settings.get('distributed-tracing-sampling-rate')
    : 0
  if (rate < 0) return `${tracing}: (tracing sampling rate must be positive)`
  if (rate > 1_000_000) return `${tracing}: (tracing sampling rate must be less than 1000000)`
  const gates = settings.get('feature-gates')
  if (isGateOn(gates, 'LeaseCheckpointPersist') && !isGateOn(gates, 'LeaseCheckpoint')) {
    return (
      'enabling feature gate LeaseCheckpointPersist requires enabling feature gate ' +
      'LeaseCheckpoint'
    )
  }
  const checkMs = settings.get('compact-hash-check-time')
  if (checkMs > 0) return undefined
  return `--compact-hash-check-time must be >0 (set to ${goDuration(checkMs)})`
}

const tlsVersions: Check = (settings) => {
  const lowest = settings.get('tls-min-version')
  const highest = settings.get('tls-max-version')
  for (const version of [lowest, highest]) {
    if (!TLS_VERSIONS.includes(version)) {
      return `unexpected TLS version ${goQuote(version)} (must be one of: TLS1.2, TLS1.3)`
    }
  }
  if (highest !== '' && lowest > highest) {
    return `min version (${lowest}) is greater than max version (${highest})`
  }
  if (lowest === 'TLS1.3' && settings.get('cipher-suites').length > 0) {
    return 'cipher suites cannot be configured when only TLS1.3 is enabled'
  }
  return undefined
}

const beforeLevel: readonly Check[] = [backupProblem, clientThreads, logging]
const afterLevel: readonly Check[] = [
  addresses,
  bootstrap,
  timing,
  advertiseClient,
  background,
  tlsVersions,
  pressureCompaction,
]

function firstProblem(checks: readonly Check[], settings: Settings): SettingsProblem | undefined {
  for (const check of checks) {
    const text = check(settings)
    if (text !== undefined) return { kind: 'error', text }
  }
  return undefined
}

/** The checks that etcd makes before it starts anything, in its order; the first problem counts. */
export function verifySettings(settings: Settings): SettingsProblem | undefined {
  const early = firstProblem(beforeLevel, settings)
  if (early !== undefined) return early
  const level = logLevel(settings)
  if (level !== undefined) return { kind: 'panic', text: level }
  return firstProblem(afterLevel, settings)
}

/** Errors that etcd detects only during startup. The process logs them and exits with status 1. */
export function startProblem(settings: Settings): string | undefined {
  const tls = peerTlsProblem(settings) ?? clientTlsProblem(settings)
  if (tls !== undefined) return tls
  const compaction = autoCompaction(settings)
  if (compaction.kind === 'refused') return compaction.reason
  const token = parseAuthToken(settings.get('auth-token'))
  if (token.kind === 'refused') return token.reason
  const stage = settings.get('v2-deprecation')
  // The v2 API is on by default, so only an explicit --enable-v2 conflicts.
  const asksForV2 = settings.isGiven('enable-v2') && settings.get('enable-v2')
  if (!asksForV2 || stage === 'not-yet') return undefined
  return `--enable-v2 and --v2-deprecation=${stage} are mutually exclusive`
}
