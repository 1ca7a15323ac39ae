/**
 * Versions of servers and of the cluster, and which servers can run in one cluster.
 */
import { SERVER_VERSION } from '../../base/version.js'

/** A semantic version. The cluster's own has patch 0 and no pre-release. */
export interface Version {
  readonly major: number
  readonly minor: number
  readonly patch: number
  /** What follows `-`; empty = a release. */
  readonly preRelease: string
}

const FORMAT = /^(\d+)\.(\d+)\.(\d+)(?:-([0-9A-Za-z.-]+))?(?:\+([0-9A-Za-z.-]+))?$/

/**
 * Reads `3.5.33`, `3.6.0-rc.1`; `undefined` when it is not in dotted-tri format (`not_decided` is
 * not).
 */
export function parseVersion(text: string): Version | undefined {
  const match = FORMAT.exec(text)
  if (match === null) return undefined
  const [major, minor, patch] = [Number(match[1]), Number(match[2]), Number(match[3])]
  if (![major, minor, patch].every(Number.isSafeInteger)) return undefined
  return { major, minor, patch, preRelease: match[4] ?? '' }
}

/** `3.5.33`, as bucket `cluster` and `/0/version` hold it. */
export function formatVersion(version: Version): string {
  const suffix = version.preRelease === '' ? '' : `-${version.preRelease}`
  return `${version.major}.${version.minor}.${version.patch}${suffix}`
}

/** `3.5`, as log lines and metrics show a cluster's version. */
export const shortVersion = (version: Version): string => `${version.major}.${version.minor}`

/** The cluster version that corresponds to a server version: major and minor only. */
export const clusterVersionOf = ({ major, minor }: Version): Version => ({
  major,
  minor,
  patch: 0,
  preRelease: '',
})

function compareIdentifiers(a: string, b: string): number {
  const areNumbers = [/^\d+$/.test(a), /^\d+$/.test(b)]
  if (areNumbers[0] === true && areNumbers[1] === true) return Math.sign(Number(a) - Number(b))
  if (areNumbers[0] !== areNumbers[1]) return areNumbers[0] === true ? -1 : 1
  return a === b ? 0 : a < b ? -1 : 1
}

function comparePreRelease(a: string, b: string): number {
  if (a === b) return 0
  if (a === '' || b === '') return a === '' ? 1 : -1
  const [left, right] = [a.split('.'), b.split('.')]
  for (const [at, identifier] of left.entries()) {
    const other = right[at]
    if (other === undefined) return 1
    const order = compareIdentifiers(identifier, other)
    if (order !== 0) return order
  }
  return -1
}

/**
 * Negative, 0 or positive, by the rules of semantic versions: a pre-release is below its release.
 */
export function compareVersions(a: Version, b: Version): number {
  const order = a.major - b.major || a.minor - b.minor || a.patch - b.patch
  return order !== 0 ? order : comparePreRelease(a.preRelease, b.preRelease)
}

/** A downgrade of the whole cluster that an operator asked for. */
export interface DowngradeInfo {
  /** For example `3.4.0`; empty if no downgrade is in progress. */
  readonly targetVersion: string
  readonly isEnabled: boolean
}

export const NO_DOWNGRADE: DowngradeInfo = { targetVersion: '', isEnabled: false }

/** The version that a cluster may be downgraded to: one minor less; `undefined` for x.0. */
export const allowedDowngradeOf = ({ major, minor }: Version): Version | undefined =>
  minor === 0 ? undefined : { major, minor: minor - 1, patch: 0, preRelease: '' }

/** The last major version without the v3 API. */
const LAST_V2_MAJOR = 2

/**
 * Whether a leader may propose `next` as the cluster version after `current`: up, or one minor
 * down. Clusters of 2.x are upgraded to the next major version, as etcd 3.4 does; etcd 3.5 never
 * does.
 */
export function isValidVersionChange(current: Version, next: Version): boolean {
  const [from, to] = [clusterVersionOf(current), clusterVersionOf(next)]
  const down = allowedDowngradeOf(from)
  if (down !== undefined && compareVersions(down, to) === 0) return true
  const isMajorFit = from.major === to.major || from.major <= LAST_V2_MAJOR
  return isMajorFit && compareVersions(from, to) < 0
}

/**
 * The cluster version that the servers support: the lowest. Undefined if any version is unknown.
 */
export function decideClusterVersion(
  servers: readonly (Version | undefined)[],
): Version | undefined {
  let lowest: Version | undefined
  for (const server of servers) {
    if (server === undefined) return undefined
    if (lowest === undefined || compareVersions(server, lowest) < 0) lowest = server
  }
  return lowest === undefined ? undefined : clusterVersionOf(lowest)
}

/**
 * The cluster version that a leader should propose, if any. A cluster without a version gets the
 * decided one, or else the oldest supported one.
 */
export function versionToPropose(options: {
  readonly current: Version | undefined
  readonly decided: Version | undefined
  readonly minimum: Version
}): Version | undefined {
  const { current, decided, minimum } = options
  if (current === undefined) return clusterVersionOf(decided ?? minimum)
  if (decided === undefined || compareVersions(current, clusterVersionOf(decided)) >= 0) {
    return undefined
  }
  return isValidVersionChange(current, decided) ? clusterVersionOf(decided) : undefined
}

/**
 * etcd's error message if this server must not run in the cluster; undefined if it may. As in etcd
 * since 3.6, a server above the target of a downgrade keeps running until it is replaced.
 */
export function detectInvalidDowngrade(options: {
  readonly cluster: Version | undefined
  /** Default: SERVER_VERSION. */
  readonly server?: Version | undefined
}): string | undefined {
  const own = options.server ?? parseVersion(SERVER_VERSION)
  if (own === undefined) return undefined
  const server = clusterVersionOf(own)
  if (options.cluster !== undefined && compareVersions(server, options.cluster) < 0) {
    return 'invalid downgrade; server version is lower than determined cluster version'
  }
  return undefined
}

/**
 * The cluster versions that a server can join: from `minimum` to its own, or to one minor above
 * during a downgrade.
 */
export function joinableRange(options: {
  readonly server: Version
  readonly minimum: Version
  readonly isDowngrading: boolean
}): { readonly lowest: Version; readonly highest: Version } {
  const own = clusterVersionOf(options.server)
  const highest = options.isDowngrading ? { ...own, minor: own.minor + 1 } : own
  return { lowest: options.minimum, highest }
}

const isAtLeast = (first: Version, version: Version | undefined): boolean =>
  version !== undefined && compareVersions(clusterVersionOf(version), first) >= 0

const FIRST_WITH_V3_ENTRIES: Version = { major: 3, minor: 5, patch: 0, preRelease: '' }

/**
 * Whether the cluster version and member attributes are proposed as v3 requests. etcd 3.4 exits on
 * these, but cannot be in a cluster of a later version. etcd 3.7 ignores the v2 requests that
 * earlier versions use.
 */
export const takesV3Entries = (cluster: Version | undefined): boolean =>
  isAtLeast(FIRST_WITH_V3_ENTRIES, cluster)

const FIRST_WITHOUT_V2_API: Version = { major: 3, minor: 6, patch: 0, preRelease: '' }

/** Whether an etcd of this version panics on an entry for v2 keys, at once and at every start. */
export const lacksV2Api = (server: Version | undefined): boolean =>
  isAtLeast(FIRST_WITHOUT_V2_API, server)

const FIRST_WITHOUT_V2_ENTRIES: Version = { major: 3, minor: 7, patch: 0, preRelease: '' }

/** Whether an etcd of this version ignores v2 requests in the Raft log. */
export const ignoresV2Entries = (server: Version | undefined): boolean =>
  isAtLeast(FIRST_WITHOUT_V2_ENTRIES, server)

const FIRST_WITH_STORAGE_VERSION: Version = { major: 3, minor: 6, patch: 0, preRelease: '' }
const STORAGE_VERSION_WITHOUT_ROW: Version = { major: 3, minor: 5, patch: 0, preRelease: '' }

/**
 * The storage version for a cluster version: `storageVersion` in bucket `meta` of etcd's database.
 * Undefined for clusters before 3.6, which have no such row.
 */
export const storageVersionOf = (cluster: Version | undefined): Version | undefined =>
  cluster !== undefined && isAtLeast(FIRST_WITH_STORAGE_VERSION, cluster)
    ? clusterVersionOf(cluster)
    : undefined

/** The storage version that a member reports. A store without one counts as that of etcd 3.5. */
export const reportedStorageVersion = (cluster: Version | undefined): Version =>
  storageVersionOf(cluster) ?? STORAGE_VERSION_WITHOUT_ROW

/**
 * Whether a server may join: at least one other member reports a cluster version, and none reports
 * one out of range. `others` are the `etcdcluster` strings of the members that responded.
 */
export function isCompatibleWithCluster(
  others: readonly string[],
  range: { readonly lowest: Version; readonly highest: Version },
): boolean {
  const known = others.map(parseVersion).filter((version) => version !== undefined)
  const isInRange = (version: Version): boolean =>
    compareVersions(version, range.lowest) >= 0 && compareVersions(version, range.highest) <= 0
  return known.length > 0 && known.every(isInRange)
}
