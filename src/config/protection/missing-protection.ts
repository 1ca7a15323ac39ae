/** Compares the protections that any source asks for with those that are in effect. */
import { environmentName, yamlPath } from '../flags/flag-definition.js'
import type { FlagName } from '../flags/flag-table.js'
import { clientTls, peerTls } from '../sections/tls.js'
import type { Environment } from '../sources/environment.js'
import type { Settings } from '../sources/settings.js'
import { isSecure, isSocket, type ServerUrl } from '../urls/server-url.js'
import { hasCertificate, intendedFlag, isTurnedOn } from './protective-settings.js'
import { type ProtectionRequest, variableRequests } from './requests.js'
import {
  endpointsProblem,
  isLoopback,
  type ListenAddress,
  portProblem,
  type Side,
  type TlsPort,
} from './tls-port.js'

const addressesOf = (urls: readonly ServerUrl[]): readonly ListenAddress[] =>
  urls.map((url) => ({ isSecure: isSecure(url), isLocal: isSocket(url) || isLoopback(url.host) }))

function portOf(settings: Settings, side: Side): TlsPort {
  const { isAuto, trustedCaFile } = side === 'peer' ? peerTls(settings) : clientTls(settings)
  // A v2 proxy opens neither the HTTP port nor the metrics port.
  const isMember = side === 'client' && settings.get('proxy') === 'off'
  const flags = [
    `listen-${side}-urls` as const,
    ...(isMember ? (['listen-client-http-urls'] as const) : []),
  ]
  return {
    side,
    listeners: Object.fromEntries(flags.map((flag) => [flag, addressesOf(settings.get(flag))])),
    hasSecureMetrics: isMember && settings.get('listen-metrics-urls').some(isSecure),
    isAuto,
    hasCa: trustedCaFile !== '',
    dialsWithCertificate: !isMember,
  }
}

/** Why the merged settings lack a request, and how to write it instead. */
function droppedProblem(request: ProtectionRequest, settings: Settings): string | undefined {
  const { source, name } = request
  // For a flag of etcd 2, this is its successor, which has a key and a variable.
  const flag = intendedFlag(request.flag.name) ?? request.flag
  const variable = environmentName(flag.name)
  if (source === 'variable' && name !== variable) {
    // Clients of etcd read such names too, so one counts only for a side that uses TLS.
    const [side] = flag.protection.tls ?? []
    if (side === undefined || !hasCertificate(settings, side)) return undefined
  }
  const effect = 'which would leave the member unprotected'
  const unset = source === 'variable' ? 'unset it if it is for another program, or else ' : ''
  if (settings.source !== 'file')
    return `has no effect, ${effect}: ${unset}rename it to ${variable}`
  const path = yamlPath(flag) ?? []
  const [key, section] = [...path].reverse()
  const place = `${key} ${section === undefined ? 'at the top level' : `under ${section}`}`
  if (source !== 'key')
    return `has no effect with --config-file, ${effect}: ${unset}write it in that file as ${place}`
  return name.toLowerCase() === path.join('.')
    ? `has no effect, ${effect}: write each key and section once, in the file's first YAML document`
    : `has no effect, ${effect}: write it as ${place}`
}

function problemOf(request: ProtectionRequest, settings: Settings): string | undefined {
  const { flag } = request
  if (!isTurnedOn(flag, settings)) return droppedProblem(request, settings)
  if (flag.name.startsWith('discovery-'))
    return endpointsProblem('discovery-endpoints', settings.get('discovery-endpoints'))
  const { tls } = flag.protection
  return tls && portProblem(tls[1], portOf(settings, tls[0]))
}

/** One sentence for each request that has a problem; undefined if none has. */
function report(
  requests: readonly ProtectionRequest[],
  problemOf: (request: ProtectionRequest) => string | undefined,
): string | undefined {
  const sentences = requests.flatMap((request) => {
    const problem = problemOf(request)
    const subject = request.source === 'key' ? `the key ${request.name}` : request.name
    return problem === undefined ? [] : `${subject} ${problem}`
  })
  return [...new Set(sentences)].join('; ') || undefined
}

/** Why a member or a v2 proxy must not start; undefined if every request is in effect. */
export const missingProtection = (
  requests: readonly ProtectionRequest[],
  settings: Settings,
): string | undefined => report(requests, (request) => problemOf(request, settings))

/** The listener of a subcommand, such as `etcd grpc-proxy`. */
export interface SubCommandListener {
  readonly command: string
  /** `host:port`. */
  readonly address: string
  /**
   * For each setting of a member's client port that the subcommand can provide: its own flag for
   * that, and whether the protection is in effect.
   */
  readonly provides: Partial<Readonly<Record<FlagName, readonly [flag: string, isOn: boolean]>>>
}

/**
 * Why a subcommand must not start with variables for a member's client port, which it does not
 * read. On a loopback address it starts, because a sidecar often shares the environment of its
 * member.
 */
export function subCommandProblem(
  { command, address, provides }: SubCommandListener,
  environment: Environment,
): string | undefined {
  if (isLoopback(address)) return undefined
  return report(variableRequests(environment), ({ flag, name }) => {
    const [own, isOn = false] = provides[flag.name] ?? []
    const isForClients = flag.protection.tls?.[0] === 'client'
    if (isOn || !isForClients || name !== environmentName(flag.name)) return undefined
    const remedy = own === undefined ? 'unset it' : `pass --${own}, or unset it`
    return `has no effect on etcd ${command}, which would leave ${address} unprotected: ${remedy}`
  })
}
