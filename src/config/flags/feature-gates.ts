import { goQuote, type Parsed, parseBoolean, refused, value } from '../../cli/go-value.js'
import type { Feature } from './availability.js'

interface Gate {
  /** By default, alpha gates are off and beta gates are on. */
  readonly stage: 'alpha' | 'beta'
  /** What the gate enables, as a full sentence. */
  readonly help: string
  /** The first version of etcd that has the gate. */
  readonly since: '3.6' | '3.7'
  /** The equivalent boolean flag of etcd 3.4 to 3.6, which is still accepted. */
  readonly older?: string
  /** The feature that the gate requests, if it may be unsupported. */
  readonly feature?: Feature
  /** The gate value that requests the feature. Default: true. */
  readonly asksBy?: boolean
}

/** The gates of etcd 3.7, in the order of its help. It has none that is locked or deprecated. */
export const featureGates = {
  CompactHashCheck: {
    stage: 'alpha',
    since: '3.6',
    older: 'experimental-compact-hash-check-enabled',
    help: "Periodically compare the members' compaction hashes.",
  },
  FastLeaseKeepAlive: {
    stage: 'beta',
    since: '3.7',
    help: 'Renew leases without waiting for committed entries to be applied.',
  },
  InitialCorruptCheck: {
    stage: 'alpha',
    since: '3.6',
    older: 'experimental-initial-corrupt-check',
    help: 'Check for corruption by comparing data with the peers before serving.',
  },
  LeaseCheckpoint: {
    stage: 'alpha',
    since: '3.6',
    older: 'experimental-enable-lease-checkpoint',
    help: 'Checkpoint the remaining TTL of leases, so that a leader change does not reset it.',
  },
  LeaseCheckpointPersist: {
    stage: 'alpha',
    since: '3.6',
    older: 'experimental-enable-lease-checkpoint-persist',
    help: 'Persist the remaining TTL of leases across restarts.',
  },
  PriorityRequest: {
    stage: 'alpha',
    since: '3.7',
    help: 'Accept lease revocations while other requests are rejected with "too many requests".',
  },
  SetMemberLocalAddr: {
    stage: 'alpha',
    since: '3.6',
    older: 'experimental-set-member-localaddr',
    help: 'Dial peers from the first non-loopback IP address in the advertised peer URLs.',
  },
  StopGRPCServiceOnDefrag: {
    stage: 'alpha',
    since: '3.6',
    older: 'experimental-stop-grpc-service-on-defrag',
    help: 'Report NOT_SERVING from the gRPC health service during defragmentation.',
  },
  TxnModeWriteWithSharedBuffer: {
    stage: 'beta',
    since: '3.6',
    older: 'experimental-txn-mode-write-with-shared-buffer',
    help: 'Share one buffer among the reads in a write transaction.',
    feature: 'transaction-buffer-copy',
    asksBy: false,
  },
} as const satisfies Record<string, Gate>

/** Name of a feature gate. */
export type GateName = keyof typeof featureGates

const WHOLE_STAGES: Readonly<Record<string, Gate['stage']>> = { AllAlpha: 'alpha', AllBeta: 'beta' }

/** The gates with their definitions, in a fixed order. */
export const gateEntries: readonly (readonly [GateName, Gate])[] = Object.entries(
  featureGates,
) as readonly (readonly [GateName, Gate])[]

const isGate = (name: string): boolean =>
  Object.hasOwn(featureGates, name) || Object.hasOwn(WHOLE_STAGES, name)

/** Parses `Name=true,Other=false`, skipping empty items. Error messages match etcd 3.7. */
export function parseFeatureGates(text: string): Parsed<Readonly<Record<string, boolean>>> {
  const gates: Record<string, boolean> = {}
  for (const part of text.split(',')) {
    if (part === '') continue
    const equals = part.indexOf('=')
    const name = (equals < 0 ? part : part.slice(0, equals)).trim()
    if (equals < 0) return refused(`missing bool value for ${name}`)
    const given = part.slice(equals + 1).trim()
    const flag = parseBoolean(given)
    if (flag.kind === 'refused') {
      const reason = `strconv.ParseBool: parsing ${goQuote(given)}: invalid syntax`
      return refused(`invalid value of ${name}=${given}, err: ${reason}`)
    }
    gates[name] = flag.value
  }
  const unknown = Object.keys(gates).find((name) => !isGate(name))
  return unknown === undefined ? value(gates) : refused(`unrecognized feature gate: ${unknown}`)
}

/** Whether a gate is enabled: by its name, else by `AllAlpha` or `AllBeta`, else by default. */
export function isGateOn(given: Readonly<Record<string, boolean>>, name: GateName): boolean {
  const { stage } = featureGates[name]
  const whole = stage === 'alpha' ? given.AllAlpha : given.AllBeta
  return given[name] ?? whole ?? stage === 'beta'
}

interface GateState {
  readonly name: string
  readonly stage: 'ALPHA' | 'BETA'
  readonly isOn: boolean
}

/** The state of every gate for the metrics, including `AllAlpha` and `AllBeta`. */
export function gateStates(given: Readonly<Record<string, boolean>>): readonly GateState[] {
  return [
    { name: 'AllAlpha', stage: 'ALPHA', isOn: given.AllAlpha ?? false },
    { name: 'AllBeta', stage: 'BETA', isOn: given.AllBeta ?? false },
    ...gateEntries.map(([name, { stage }]): GateState => {
      const isOn = isGateOn(given, name)
      return { name, stage: stage === 'alpha' ? 'ALPHA' : 'BETA', isOn }
    }),
  ]
}

/** The gates that were set by name or by stage, formatted for the log. */
export function gatesText(given: Readonly<Record<string, boolean>>): string {
  const isSet = ({ name, stage }: GateState): boolean =>
    given[name] !== undefined || given[stage === 'ALPHA' ? 'AllAlpha' : 'AllBeta'] !== undefined
  return gateStates(given)
    .filter(isSet)
    .map(({ name, isOn }) => `${name}=${isOn}`)
    .sort()
    .join(',')
}
