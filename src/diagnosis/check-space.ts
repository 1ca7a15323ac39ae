/** Checks backend size, quota, the NOSPACE alarm, fragmentation and compaction. */
import { humanSize } from '../base/format/human-size.js'
import { positional, shellWord } from '../base/format/shell-word.js'
import { largestTenants } from './check-tenants.js'
import { type Examination, isUp, isVoter, listed, type Observation } from './examination.js'
import type { Finding } from './finding.js'
import {
  compactsUnderPressure,
  lacksPressureCompaction,
  PRESSURE_FLAG,
  pressureObstacle,
  probeCommands,
  SUGGESTED_PRESSURE_FLAG,
} from './pressure-compaction.js'
import { etcdctl } from './suggestion.js'

/** The default quota. */
const QUOTA_BYTES = 2 * 1024 ** 3
/** Fractions of the quota at which a finding is advice, and a danger. */
const FILLED = 0.6
const NEARLY_FULL = 0.85
/** Above `NEARLY_FULL`, a backend still has room for writes with this much of its quota free. */
const HEADROOM_SHARE = 0.02
const HEADROOM_BYTES = 2 * 1024 ** 2
/** Less reclaimable space than this is not reported. */
const FREE_BYTES_MIN = 256 * 1024 ** 2
/** This many retained revisions suggest that compaction is not running. */
const HISTORY_MAX = 1_000_000
/** A suggested compaction that is not urgent keeps this many revisions for lagging watchers. */
const REVISIONS_KEPT = 1000
/** A cluster with compaction is expected to compact at least daily. */
const COMPACTED_WITHIN_S = 86_400

/** Old revisions are worth discarding from this fraction of the space in use. */
const HISTORY_SHARE_MIN = 0.2

interface Space {
  readonly observation: Observation
  readonly sizeBytes: number
  /** What counts toward the quota. */
  readonly usedBytes: number
  readonly inUseBytes: number
  /** Infinite without a quota. */
  readonly quotaBytes: number
  /** False if the member does not reveal its quota, and the default is assumed. */
  readonly isQuotaKnown: boolean
}

/** Undefined for etcd, whose quota also counts reclaimable space. */
const quotaUsageOf = ({ metrics }: Observation): number | undefined =>
  metrics?.value('etcd_server_quota_backend_used_bytes')

const revisionOf = ({ status }: Observation): number => status?.header?.revision ?? 0

const spacesOf = (observations: readonly Observation[]): readonly Space[] =>
  observations.flatMap((observation) => {
    const { metrics, flags, status } = observation
    if (status === undefined) return []
    const shown =
      status.dbSizeQuota ||
      metrics?.value('etcd_server_quota_backend_bytes') ||
      Number(flags.get('quota-backend-bytes') ?? 0)
    return {
      observation,
      sizeBytes: status.dbSize,
      usedBytes: quotaUsageOf(observation) ?? status.dbSize,
      inUseBytes: status.dbSizeInUse || status.dbSize,
      quotaBytes: shown < 0 ? Number.POSITIVE_INFINITY : shown || QUOTA_BYTES,
      isQuotaKnown: Boolean(shown),
    }
  })

const shareOf = ({ usedBytes, quotaBytes }: Space): number => usedBytes / quotaBytes

/** Whether writes would succeed for a while, if no alarm were active. */
const hasHeadroom = (space: Space): boolean =>
  shareOf(space) < NEARLY_FULL ||
  space.quotaBytes - space.usedBytes > Math.max(HEADROOM_BYTES, HEADROOM_SHARE * space.quotaBytes)

/** Whether any member is full enough to warrant a survey of the key prefixes. */
export const isSpaceShort = (observations: readonly Observation[]): boolean =>
  spacesOf(observations).some((space) => shareOf(space) >= FILLED)

/** What takes the space, and how to get it back. */
interface Plan {
  readonly cause: string
  readonly remedy: string
  readonly commands: readonly string[]
  /** Whether the member will do this by itself, in time. */
  readonly isAutomatic?: boolean
}

/** Learners reject the call. */
function defragment(examination: Examination, members: readonly Observation[]): readonly string[] {
  const at = members.filter((one) => isUp(one) && isVoter(one))
  return at.length === 0 ? [] : [etcdctl(examination, ['defrag'], { at, isSlow: true })]
}

/** The members that get quota back only by a defragmentation. */
const needingDefragmentation = (members: readonly Observation[]): readonly Observation[] =>
  members.filter((member) => quotaUsageOf(member) === undefined)

function defragmentPlan(
  examination: Examination,
  full: readonly [Space, ...Space[]],
  disarm: readonly string[],
): Plan {
  const members = needingDefragmentation(full.map(({ observation }) => observation))
  return {
    cause: `Only ${humanSize(full[0].inUseBytes)} are in use.`,
    remedy: 'defragment the backend',
    commands: [...defragment(examination, members), ...disarm],
  }
}

/** How to keep history from filling the backend of this member again. */
function prevention({ observations }: Examination, member: Observation): string {
  if (compactsUnderPressure(member)) return `lower ${PRESSURE_FLAG}, or raise --quota-backend-bytes`
  return observations.filter(isUp).every(lacksPressureCompaction)
    ? `start all members with ${SUGGESTED_PRESSURE_FLAG}`
    : 'set --auto-compaction-retention'
}

/** Discards all old revisions, and returns their space to the quota of every member. */
const compactionCommands = (examination: Examination, revision: number): readonly string[] => [
  etcdctl(examination, ['compaction', String(revision), '--physical'], { isSlow: true }),
  ...defragment(examination, needingDefragmentation(examination.observations)),
]

/** With compaction under pressure, discarding history is advised only while puts are rejected. */
function historyPlan(examination: Examination, space: Space, disarm: readonly string[]): Plan {
  const { liveBytes } = examination
  const { inUseBytes, observation } = space
  const cause =
    liveBytes === undefined
      ? 'It is unknown how much of that is old revisions.'
      : `Old revisions take about ${humanSize(inUseBytes - liveBytes)}, and live keys about ` +
        `${humanSize(liveBytes)}.`
  const prevent = prevention(examination, observation)
  const discard =
    'free the quota by discarding all old revisions, which makes lagging watchers fail'
  const commands = [...compactionCommands(examination, revisionOf(observation)), ...disarm]
  if (!compactsUnderPressure(observation)) {
    const remedy =
      shareOf(space) < NEARLY_FULL
        ? `${prevent}; if you need no history, you can also ${discard}`
        : `${discard}; to prevent a recurrence, ${prevent}`
    return { cause, remedy, commands }
  }
  if (pressureObstacle(observation, 'quota') === undefined) {
    const remedy =
      'run doctor again in a moment, because the oldest history is being compacted; if this ' +
      'finding stays, slow the writers down, or raise --quota-backend-bytes'
    return { cause, remedy, commands: [], isAutomatic: true }
  }
  const wait = 'wait until the history is older than the retention'
  if (disarm.length === 0)
    return { cause, remedy: `${wait}; if the backend keeps growing, ${prevent}`, commands: [] }
  const remedy =
    `${wait}, and run doctor again. To resume writes now, ${discard}; to prevent a recurrence, ` +
    prevent
  return { cause, remedy, commands }
}

/** Everything is compacted, but a compaction keeps the tombstones of its own revision. */
function tombstonePlan(examination: Examination, space: Space, disarm: readonly string[]): Plan {
  const { liveBytes } = examination
  const tombstones = 'tombstones, which a compaction keeps at its own revision.'
  const cause =
    liveBytes === undefined
      ? `No old revisions remain. The space is taken by live keys, or by ${tombstones}`
      : `Live keys take only about ${humanSize(liveBytes)}. The rest is probably ${tombstones}`
  const inUseBytes = quotaUsageOf(space.observation) ?? space.inUseBytes
  // A full backend accepts no put, but a deletion also adds a revision.
  if (liveBytes === undefined || inUseBytes >= space.quotaBytes) {
    const remedy =
      'delete at least one unneeded key, and compact again; or restart all members with ' +
      `${largerQuotaFlag(space)}; then run doctor again`
    return { cause, remedy, commands: [] }
  }
  return {
    cause,
    remedy: 'write once, and compact again',
    commands: [
      ...defragment(examination, needingDefragmentation(examination.observations)),
      ...disarm,
      ...probeCommands(examination),
      ...compactionCommands(examination, revisionOf(space.observation) + 1),
    ],
  }
}

const largerQuotaFlag = ({ usedBytes, quotaBytes }: Space): string =>
  `--quota-backend-bytes ${2 * Math.max(usedBytes, quotaBytes)}`

function liveKeysPlan(examination: Examination, space: Space): Plan {
  const largest = examination.prefixes.slice(0, 3)
  const parts = largest.map(
    ({ prefix, keys, bytes }) => `${shellWord(prefix)} (${keys} keys, about ${humanSize(bytes)})`,
  )
  const where = parts.length === 0 ? '' : `, mostly under ${listed(parts)}`
  const list = ['get', '--prefix', '--keys-only', '--limit', '20']
  const commands = largest
    .slice(0, 1)
    .map(({ prefix }) => etcdctl(examination, [...list, ...positional(prefix)]))
  return {
    cause: `Live keys take the space${where}.`,
    remedy:
      `restart all members with ${largerQuotaFlag(space)}, or delete unneeded keys; ` +
      'then run doctor again' +
      (commands.length === 0 ? '' : '. This command lists keys of the largest prefix'),
    commands,
  }
}

/**
 * Chooses the least destructive way to get below `targetShare` of the quota. `disarm` has the
 * command that ends the alarm, if the plan must do that too.
 */
function planFor(
  examination: Examination,
  full: readonly [Space, ...Space[]],
  targetShare: number,
  disarm: readonly string[],
): Plan {
  const { liveBytes } = examination
  const [fullest] = full
  const { quotaBytes, observation } = fullest
  const inUseBytes = quotaUsageOf(observation) ?? fullest.inUseBytes
  if (inUseBytes < targetShare * quotaBytes) return defragmentPlan(examination, full, disarm)
  const liveBytesMax = Math.min(targetShare * quotaBytes, (1 - HISTORY_SHARE_MIN) * inUseBytes)
  const isLiveData = pressureObstacle(observation, 'quota')?.reason === 'live_data'
  if (isLiveData || (liveBytes ?? 0) >= liveBytesMax) return liveKeysPlan(examination, fullest)
  const compacted = observation.metrics?.value('etcd_debugging_mvcc_compact_revision') ?? 0
  const plan = revisionOf(observation) > compacted ? historyPlan : tombstonePlan
  return plan(examination, fullest, disarm)
}

/** One finding for all members, because they hold the same data and are compacted together. */
function checkUsage(examination: Examination, disarm: readonly string[]): readonly Finding[] {
  const full = spacesOf(examination.observations).filter((space) => shareOf(space) >= FILLED)
  const [fullest, ...others] = full.toSorted((one, other) => shareOf(other) - shareOf(one))
  if (fullest === undefined) return []
  const isAlarmed = disarm.length > 0
  const isUrgent = shareOf(fullest) >= NEARLY_FULL
  const plan = planFor(examination, [fullest, ...others], isUrgent ? NEARLY_FULL : FILLED, disarm)
  if (!isUrgent && plan.isAutomatic) return []
  const obstacle = pressureObstacle(fullest.observation, 'quota')?.sentence
  const alarm = 'The backend quota is exhausted (alarm NOSPACE). Puts are rejected.'
  const usage =
    `The backend uses ${humanSize(fullest.usedBytes)}, ${Math.round(shareOf(fullest) * 100)}% of ` +
    'its quota.'
  const state = isAlarmed ? `${alarm} ${usage}` : `${usage} At 100% writes are rejected.`
  return [
    {
      severity: isAlarmed ? 'broken' : isUrgent ? 'danger' : 'advice',
      about: listed(full.map(({ observation }) => observation.name)),
      what: [state, plan.cause, obstacle, largestTenants(examination)].filter(Boolean).join(' '),
      remedy: plan.remedy,
      commands: plan.commands,
    },
  ]
}

/** An alarm that only needs disarming is a finding of its own, so that it costs no history. */
function checkQuota(examination: Examination): readonly Finding[] {
  if (!examination.alarms.some(({ alarm }) => alarm === 'NOSPACE'))
    return checkUsage(examination, [])
  const commands = [etcdctl(examination, ['alarm', 'disarm'])]
  if (!spacesOf(examination.observations).every(hasHeadroom))
    return checkUsage(examination, commands)
  const what = 'Puts are rejected, because the NOSPACE alarm is still active. There is space again.'
  return [
    { severity: 'broken', about: 'cluster', what, remedy: 'disarm the alarm', commands },
    ...checkUsage(examination, []),
  ]
}

function checkFragments(examination: Examination): readonly Finding[] {
  return spacesOf(examination.observations).flatMap((space): readonly Finding[] => {
    const { observation, sizeBytes, inUseBytes } = space
    const freeBytes = sizeBytes - inUseBytes
    if (shareOf(space) >= FILLED || freeBytes < Math.max(FREE_BYTES_MIN, sizeBytes / 2)) return []
    const free = `${humanSize(freeBytes)} of ${humanSize(sizeBytes)}`
    const what = `Its backend is fragmented: ${free} are unused.`
    const commands = defragment(examination, [observation])
    return [
      { severity: 'advice', about: observation.name, what, remedy: 'defragment it', commands },
    ]
  })
}

function checkQuotas({ observations }: Examination): readonly Finding[] {
  const known = spacesOf(observations).filter(({ isQuotaKnown }) => isQuotaKnown)
  const [smallest, ...larger] = known.toSorted((one, other) => one.quotaBytes - other.quotaBytes)
  const largest = larger.at(-1)
  if (smallest === undefined || largest === undefined) return []
  if (smallest.quotaBytes === largest.quotaBytes) return []
  const isLimited = Number.isFinite(largest.quotaBytes)
  const what =
    'The members have different quotas, and the smallest limits the whole cluster: ' +
    `${humanSize(smallest.quotaBytes)} on ${smallest.observation.name}, ` +
    `${isLimited ? humanSize(largest.quotaBytes) : 'none'} on ${largest.observation.name}.`
  const quotaBytes = isLimited ? largest.quotaBytes : -1
  const remedy = `start all members with --quota-backend-bytes ${quotaBytes}`
  return [{ severity: 'danger', about: 'cluster', what, remedy }]
}

function checkCompaction(examination: Examination): readonly Finding[] {
  const { observations, nowMs } = examination
  if (observations.some(compactsUnderPressure)) return []
  for (const { metrics, status } of observations) {
    const revision = metrics?.value('etcd_debugging_mvcc_current_revision')
    const compacted = metrics?.value('etcd_debugging_mvcc_compact_revision')
    if (revision === undefined || compacted === undefined || status === undefined) continue
    const history = revision - Math.max(0, compacted)
    const lastS = metrics?.value('etcd_debugging_mvcc_db_compaction_last') ?? 0
    if (history < HISTORY_MAX || nowMs / 1000 - lastS < COMPACTED_WITHIN_S) continue
    const what =
      `The MVCC store retains ${history} old revisions and keeps growing: it has ` +
      `${compacted > 0 ? 'not been compacted for a long time' : 'never been compacted'}.`
    const remedy =
      'start all members with --auto-compaction-mode periodic --auto-compaction-retention 1h'
    // The finding about the quota may suggest a later revision, after which this one would fail.
    const compact = ['compaction', String(revision - REVISIONS_KEPT)]
    const commands = isSpaceShort(observations) ? [] : [etcdctl(examination, compact)]
    const now = commands.length === 0 ? '' : ', and compact the history now'
    return [{ severity: 'danger', about: 'cluster', what, remedy: remedy + now, commands }]
  }
  return []
}

/** A member that cannot serve at all is reported with its health state. */
function checkDisks({ observations }: Examination): readonly Finding[] {
  const low = observations.flatMap(({ metrics, name }): readonly Finding[] => {
    if (metrics?.value('etcd_disk_space_low') !== 1) return []
    const states = metrics.samples('etcd_server_unhealthy')
    if (states.some(({ labels, value }) => labels.reason === 'disk_full' && value === 1)) return []
    const free = humanSize(metrics.value('etcd_disk_free_bytes') ?? 0)
    const what = `Its disk is nearly full: ${free} is free.`
    const remedy = 'free some space on its disk, or enlarge the disk'
    return [{ severity: 'danger', about: name, what, remedy }]
  })
  if (!observations.some(({ metrics }) => metrics?.value('etcd_disk_growth_rejected') === 1))
    return low
  const what = 'Puts are rejected, because no quorum of members has free disk space.'
  const remedy = 'free disk space, or delete keys and compact; puts then resume by themselves'
  return [{ severity: 'broken', about: 'cluster', what, remedy }, ...low]
}

export const checkSpace = (examination: Examination): readonly Finding[] =>
  [checkDisks, checkQuota, checkQuotas, checkCompaction, checkFragments].flatMap((check) =>
    check(examination),
  )
