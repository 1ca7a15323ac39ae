/** Checks disk and network latency, Raft timeouts, leader changes and clock skew. */
import { goDuration } from '../base/format/go-duration.js'
import { type Examination, listed, type Observation } from './examination.js'
import type { Finding } from './finding.js'
import { etcdctl } from './suggestion.js'

/** The p99 WAL fsync latency, in seconds, that etcd recommends staying below. */
const FSYNC_SLOW = 0.01
/** From this latency on, heartbeats are late and cause elections. */
const FSYNC_DANGEROUS = 0.1
/** etcd's defaults, ms. */
const HEARTBEAT_MS = 100
const ELECTION_MS = 1000
/** The election timeout should be at least this many round-trip times. */
const ROUND_TRIPS = 10
/** The smallest clock skew that is reported. The `Date` header has only whole seconds. */
const CLOCK_SKEW_MS = 3000
/** More elections per day than this indicate a problem. */
const ELECTIONS_A_DAY = 24
const DAY_S = 86_400

const shown = (seconds: number): string => goDuration(Number((seconds * 1000).toPrecision(2)))

/** The p99 WAL fsync latency in seconds. Undefined if there were too few writes. */
export const fsyncLatency = ({ metrics }: Observation): number | undefined =>
  metrics?.quantile('etcd_disk_wal_fsync_duration_seconds', 0.99)

function checkDisks({ observations }: Examination): readonly Finding[] {
  return observations.flatMap((observation): readonly Finding[] => {
    const { name } = observation
    const p99 = fsyncLatency(observation)
    if (p99 === undefined || p99 < FSYNC_SLOW) return []
    const isDangerous = p99 >= FSYNC_DANGEROUS
    const what =
      `Slow disk: p99 WAL fsync latency is ${shown(p99)} (expected: below ` +
      `${shown(FSYNC_SLOW)})${isDangerous ? ', which causes leader elections' : ''}.`
    const remedy =
      'stop it, move its WAL directory to a dedicated SSD, and start it with that path in --wal-dir'
    return [{ severity: isDangerous ? 'danger' : 'advice', about: name, what, remedy }]
  })
}

interface Timeouts {
  readonly name: string
  readonly heartbeatMs: number
  readonly electionMs: number
}

/** From the member's metrics. An etcd member reveals only the flags on its command line. */
export function timeoutsOf({ metrics, flags, name }: Observation): Timeouts | undefined {
  const heartbeat = metrics?.value('etcd_server_heartbeat_interval_seconds')
  const election = metrics?.value('etcd_server_election_timeout_seconds')
  if (heartbeat !== undefined && election !== undefined)
    return { name, heartbeatMs: heartbeat * 1000, electionMs: election * 1000 }
  if (flags.size === 0) return undefined
  const heartbeatMs = Number(flags.get('heartbeat-interval') ?? HEARTBEAT_MS)
  const electionMs = Number(flags.get('election-timeout') ?? ELECTION_MS)
  return { name, heartbeatMs, electionMs }
}

const textOf = ({ heartbeatMs, electionMs }: Timeouts): string =>
  `--heartbeat-interval ${Math.round(heartbeatMs)} --election-timeout ${Math.round(electionMs)}`

function checkTimeouts({ observations }: Examination): readonly Finding[] {
  const known = observations.flatMap((observation) => timeoutsOf(observation) ?? [])
  const texts = [...new Set(known.map(textOf))]
  const [first] = known
  if (first === undefined || texts.length < 2) return []
  const each = texts
    .map(
      (text) =>
        `${text} on ${listed(known.flatMap((one) => (textOf(one) === text ? [one.name] : [])))}`,
    )
    .join('; ')
  const slowest = known.reduce((one, other) => (other.electionMs > one.electionMs ? other : one))
  const what = `The members have different timeouts: ${each}. This causes spurious elections.`
  const remedy = `start all members with ${textOf(slowest)}`
  return [{ severity: 'danger', about: 'cluster', what, remedy }]
}

/** The highest p99 round-trip time from this member to a peer, in seconds. */
function slowestTrip({ metrics }: Observation): number {
  const name = 'etcd_network_peer_round_trip_time_seconds'
  const peers = new Set(metrics?.samples(`${name}_bucket`).map(({ labels }) => labels.To ?? ''))
  const trips = [...peers].map((To) => metrics?.quantile(name, 0.99, { To, fewest: 20 }) ?? 0)
  return Math.max(0, ...trips)
}

function checkNetwork({ observations }: Examination): readonly Finding[] {
  const slowest = observations.map((observation) => ({
    observation,
    trip: slowestTrip(observation),
  }))
  const worst = slowest.toSorted((one, other) => other.trip - one.trip)[0]
  const timeouts = observations.flatMap((observation) => timeoutsOf(observation) ?? [])
  const electionMs = Math.min(...timeouts.map((one) => one.electionMs))
  if (worst === undefined || timeouts.length === 0) return []
  const neededMs = worst.trip * 1000 * ROUND_TRIPS
  if (neededMs <= electionMs) return []
  const heartbeatMs = Math.ceil(worst.trip * 10) * 100
  const what =
    `The network is too slow for the election timeout of ${electionMs}ms: the p99 round-trip ` +
    `time from ${worst.observation.name} to another member is ${shown(worst.trip)}.`
  const wanted = { name: '', heartbeatMs, electionMs: heartbeatMs * ROUND_TRIPS }
  const remedy = `reduce the network latency, or start all members with ${textOf(wanted)}`
  return [{ severity: 'danger', about: 'cluster', what, remedy }]
}

function checkElections(examination: Examination): readonly Finding[] {
  const { observations, nowMs } = examination
  const counts = observations.flatMap(({ metrics, name }) => {
    const changes = metrics?.value('etcd_server_leader_changes_seen_total') ?? 0
    const startedS = metrics?.value('process_start_time_seconds') ?? 0
    const days = Math.max((nowMs / 1000 - startedS) / DAY_S, 1 / 24)
    return startedS > 0 && changes / days > ELECTIONS_A_DAY && changes > 5
      ? [{ name, changes }]
      : []
  })
  const [most] = counts.toSorted((one, other) => other.changes - one.changes)
  if (most === undefined) return []
  const seen = `${most.name} has seen ${most.changes} elections since its start`
  const what = `The leader changes often: ${seen}.`
  const remedy = 'check for a slow disk, network or CPU'
  const commands = [etcdctl(examination, ['top', '--cluster', '--once'])]
  return [{ severity: 'danger', about: 'cluster', what, remedy, commands }]
}

function checkClocks({ observations }: Examination): readonly Finding[] {
  const known = observations.flatMap(({ clockAheadMs, name }) =>
    clockAheadMs === undefined ? [] : [{ name, clockAheadMs }],
  )
  const ordered = known.toSorted((one, other) => one.clockAheadMs - other.clockAheadMs)
  const [slow, fast] = [ordered[0], ordered.at(-1)]
  if (slow === undefined || fast === undefined) return []
  const skewMs = fast.clockAheadMs - slow.clockAheadMs
  if (skewMs < CLOCK_SKEW_MS) return []
  const what =
    `The clock of ${fast.name} is about ${Math.round(skewMs / 1000)}s ahead of that of ` +
    `${slow.name}. Clock skew affects certificates, tokens and log timestamps.`
  const remedy = 'enable NTP on each host, for example with "timedatectl set-ntp true"'
  return [{ severity: 'danger', about: 'cluster', what, remedy }]
}

export const checkLatency = (examination: Examination): readonly Finding[] =>
  [checkTimeouts, checkNetwork, checkElections, checkDisks, checkClocks].flatMap((check) =>
    check(examination),
  )
