/** Checks backend size, quota, fragmentation and compaction. */
import { humanSize } from '../base/format/human-size.js'
import { type Examination, listed, type Observation } from './examination.js'
import type { Finding } from './finding.js'

/** The default quota. */
const QUOTA_BYTES = 2 * 1024 ** 3
/** Fractions of the quota at which a finding is advice, and a danger. */
const FILLED = 0.6
const NEARLY_FULL = 0.85
/** Less reclaimable space than this is not reported. */
const FREE_BYTES_MIN = 256 * 1024 ** 2
/** This many retained revisions suggest that compaction is not running. */
const HISTORY_MAX = 1_000_000
/** A cluster with compaction is expected to compact at least daily. */
const COMPACTED_WITHIN_S = 86_400

export interface Space {
  readonly usedBytes: number
  readonly inUseBytes: number
  readonly quotaBytes: number
}

export function spaceOf({ metrics, flags, status }: Observation): Space | undefined {
  if (status === undefined) return undefined
  const shownQuota =
    status.dbSizeQuota ||
    metrics?.value('etcd_server_quota_backend_bytes') ||
    Number(flags.get('quota-backend-bytes') ?? 0)
  return {
    usedBytes: status.dbSize,
    inUseBytes: status.dbSizeInUse || status.dbSize,
    quotaBytes: shownQuota > 0 ? shownQuota : QUOTA_BYTES,
  }
}

/** Whether any member is full enough to warrant a survey of the key prefixes. */
export const isSpaceShort = (observations: readonly Observation[]): boolean =>
  observations.some((observation) => {
    const space = spaceOf(observation)
    return space !== undefined && space.usedBytes > FILLED * space.quotaBytes
  })

function largestPrefixesText({ prefixes }: Examination): string {
  if (prefixes.length === 0) return ''
  const parts = prefixes
    .slice(0, 3)
    .map(({ prefix, keys, bytes }) => `${prefix} (${keys} keys, about ${humanSize(bytes)})`)
  return ` The most is under ${listed(parts)}.`
}

function checkQuota(examination: Examination): readonly Finding[] {
  return examination.observations.flatMap((observation): readonly Finding[] => {
    const space = spaceOf(observation)
    if (space === undefined) return []
    const { inUseBytes, quotaBytes, usedBytes } = space
    const share = usedBytes / quotaBytes
    if (share < FILLED) return []
    const isNearlyFull = share >= NEARLY_FULL
    const what =
      `Its backend uses ${humanSize(usedBytes)}, ${Math.round(share * 100)}% of its quota. At ` +
      `100% writes are rejected.${largestPrefixesText(examination)}`
    const remedy =
      inUseBytes < usedBytes / 2
        ? `etcdctl --endpoints ${observation.endpoint} defrag`
        : 'delete unneeded keys, then run etcdctl compact REVISION and etcdctl defrag ' +
          '--cluster; or start all members with a larger --quota-backend-bytes'
    return [{ severity: isNearlyFull ? 'danger' : 'advice', about: observation.name, what, remedy }]
  })
}

function checkFragments({ observations }: Examination): readonly Finding[] {
  return observations.flatMap((observation): readonly Finding[] => {
    const space = spaceOf(observation)
    if (space === undefined || space.usedBytes >= FILLED * space.quotaBytes) return []
    const freeBytes = space.usedBytes - space.inUseBytes
    if (freeBytes < FREE_BYTES_MIN || freeBytes < space.usedBytes / 2) return []
    const free = `${humanSize(freeBytes)} of ${humanSize(space.usedBytes)}`
    const what = `Its backend is fragmented: ${free} are unused.`
    const remedy = `etcdctl --endpoints ${observation.endpoint} defrag`
    return [{ severity: 'advice', about: observation.name, what, remedy }]
  })
}

function checkQuotas({ observations }: Examination): readonly Finding[] {
  const known = observations.flatMap((observation) => {
    const quotaBytes = spaceOf(observation)?.quotaBytes
    return quotaBytes === undefined ? [] : [{ name: observation.name, quotaBytes }]
  })
  const [smallest, ...larger] = known.toSorted((one, other) => one.quotaBytes - other.quotaBytes)
  const largest = larger.at(-1)
  if (smallest === undefined || largest === undefined) return []
  if (smallest.quotaBytes === largest.quotaBytes) return []
  const what =
    'The members have different quotas, and the smallest limits the whole cluster: ' +
    `${humanSize(smallest.quotaBytes)} on ${smallest.name}, ${humanSize(largest.quotaBytes)} ` +
    `on ${largest.name}.`
  const remedy = `start all members with --quota-backend-bytes ${largest.quotaBytes}`
  return [{ severity: 'danger', about: 'cluster', what, remedy }]
}

function checkCompaction({ observations, nowMs }: Examination): readonly Finding[] {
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
      `etcdctl compact ${revision - 1000}, then start all members with ` +
      '--auto-compaction-mode periodic --auto-compaction-retention 1h'
    return [{ severity: 'danger', about: 'cluster', what, remedy }]
  }
  return []
}

export const checkSpace = (examination: Examination): readonly Finding[] =>
  [checkQuota, checkQuotas, checkCompaction, checkFragments].flatMap((check) => check(examination))
