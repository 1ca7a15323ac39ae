/**
 * Decides whether a backend can be migrated, with the messages of etcd's etcdutl. Writes nothing.
 */
import { SERVER_VERSION } from '../../../base/version.js'
import { CommandFailure, EXIT } from '../../../cli/command-failure.js'
import { INT64, readInteger } from '../../../cli/go-value.js'
import {
  compareVersions,
  formatVersion,
  parseVersion,
  shortVersion,
  storageVersionOf,
  type Version,
} from '../../../core/membership/cluster-version.js'
import type { LogFields } from '../../../ports/log.js'
import { define, message, string } from '../../../wire/codec.js'
import { openEntry } from '../../../wire/raft-envelope.js'
import type { Entry } from '../../../wire/raftpb.js'

const versionAt = (major: number, minor: number): Version => {
  return { major, minor, patch: 0, preRelease: '' }
}
/** The version assumed for a backend without a storage version, which etcd writes since 3.6. */
export const FIRST_VERSION = versionAt(3, 5)
/** Backends of later versions may have unknown buckets. */
const LAST_MINOR = parseVersion(SERVER_VERSION)?.minor ?? FIRST_VERSION.minor

/** Parses a version such as `3.6`. Error messages match etcd's. */
export function parseTarget(text: string): Version {
  const refuse = (reason: string): never => {
    throw new CommandFailure(reason, EXIT.badArguments)
  }
  const parts = text.split('.')
  if (parts.length !== 2) {
    return refuse(`wrong target version format, expected "X.Y", got ${JSON.stringify(text)}`)
  }
  const [major = 0, minor = 0] = parts.map((part) => {
    const digits = /^\d+$/.test(part) ? part.replace(/^0+(?=\d)/, '') : ''
    const read = readInteger(digits, INT64)
    if (typeof read === 'bigint') return Number(read)
    const why = read === 'syntax' ? 'invalid syntax' : 'value out of range'
    const parsing = `strconv.ParseInt: parsing ${JSON.stringify(part)}`
    return refuse(`failed to parse target version: ${parsing}: ${why}`)
  })
  const target = versionAt(major, minor)
  if (compareVersions(target, FIRST_VERSION) >= 0) return target
  const shown = JSON.stringify(shortVersion(target))
  return refuse(`target version ${shown} not supported. Minimal "3.5"`)
}

/** A log line about a finished migration. */
export interface MigrationNote {
  readonly level: 'info' | 'warn'
  readonly message: string
  readonly fields?: LogFields
}

export interface Migration {
  readonly current: Version
  readonly target: Version
  /** The WAL entries after the newest snapshot. The target version must support all of them. */
  readonly entries: readonly Entry[]
}

/** The log lines of a migration, one per version step. Throws if the migration is not possible. */
export function planMigration({ current, target, entries }: Migration): readonly MigrationNote[] {
  const steps = stepsBetween(current, target)
  const needed = versionNeededBy(entries)
  const isDown = compareVersions(target, current) < 0
  if (isDown && needed !== undefined && compareVersions(target, needed) < 0) {
    throw new CommandFailure(
      'cannot downgrade storage, WAL contains newer entries, as the target version ' +
        `(${formatVersion(target)}) is lower than the version (${formatVersion(needed)}) ` +
        'detected from WAL logs',
    )
  }
  return steps.map((step) => ({
    level: 'info',
    message: 'updated storage version',
    fields: { 'new-storage-version': formatVersion(step) },
  }))
}

/** The log lines of a migration that was rejected and then forced. */
export function forcedMigration(target: Version, refusal: string): readonly MigrationNote[] {
  const tried: MigrationNote = {
    level: 'info',
    message: 'normal migrate failed, trying with force',
    fields: { error: refusal },
  }
  if (storageVersionOf(target) === undefined) {
    return [tried, { level: 'warn', message: 'forcefully cleared storage version' }]
  }
  const fields = { 'storage-version': shortVersion(target) }
  return [tried, { level: 'warn', message: 'forcefully set storage version', fields }]
}

/** Each minor version from the current one to the target. */
function stepsBetween(current: Version, target: Version): readonly Version[] {
  const refuse = (reason: string): never => {
    throw new CommandFailure(`cannot create migration plan: ${reason}`)
  }
  if (current.major !== target.major) {
    return refuse('changing major storage version is not supported')
  }
  const unknown = current.minor > LAST_MINOR ? current.minor : LAST_MINOR + 1
  if (Math.max(current.minor, target.minor) > LAST_MINOR) {
    return refuse(`version "${formatVersion(versionAt(current.major, unknown))}" is not supported`)
  }
  const direction = Math.sign(target.minor - current.minor)
  const count = Math.abs(target.minor - current.minor)
  return Array.from({ length: count }, (_, at) =>
    versionAt(current.major, current.minor + direction * (at + 1)),
  )
}

/**
 * `downgrade_version_test`, the only request that etcd added to its log since 3.5. etcd's own tests
 * send it to simulate a later version, which it names.
 */
const VERSION_TEST_FIELD = 9900
const VersionTest = define('etcdserverpb.DowngradeVersionTestRequest', { ver: string(1) })
const WithVersionTest = define('etcdserverpb.InternalRaftRequest', {
  downgradeVersionTest: message(VERSION_TEST_FIELD, () => VersionTest),
})
const FIRST_WITH_VERSION_TEST = versionAt(3, 6)

/** The lowest version that knows all entries; undefined = 3.5 knows them. */
function versionNeededBy(entries: readonly Entry[]): Version | undefined {
  let needed: Version | undefined
  for (const { type, data } of entries) {
    if (type !== 'EntryNormal') continue
    const opened = openEntry(data)
    if (opened.kind !== 'unknown' || opened.field !== VERSION_TEST_FIELD) continue
    const named = parseVersion(WithVersionTest.decode(data).downgradeVersionTest?.ver ?? '')
    for (const version of [FIRST_WITH_VERSION_TEST, named]) {
      if (version === undefined) continue
      if (needed === undefined || compareVersions(version, needed) > 0) needed = version
    }
  }
  return needed
}
