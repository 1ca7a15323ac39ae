import { existsSync, readdirSync } from 'node:fs'
import { idToHex } from '../../../base/ids.js'
import { invariant } from '../../../base/invariant.js'
import { CommandFailure, goFailure } from '../../../cli/command-failure.js'
import {
  compareVersions,
  formatVersion,
  parseVersion,
  type Version,
} from '../../../core/membership/cluster-version.js'
import { hideDowngrade, isDowngradeTo34 } from '../../../core/membership/membership-rows.js'
import { readBackendPosition } from '../../../member/compose/backend-position.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import type { Log } from '../../../ports/log.js'
import type { BoltEntry } from '../../../store/bolt/bolt-file.js'
import { WalMetadata } from '../../../wire/disk-messages.js'
import { ConfChange } from '../../../wire/raftpb.js'
import type { EtcdVersion } from '../backend/etcd-versions.js'
import {
  databasePath,
  hasLevelDbBackend,
  openLevelDbBackend,
  snapPath,
} from '../backend/open-backend.js'
import { statusOf } from '../backend/status.js'
import { storageVersionChange } from '../backend/storage-version.js'
import {
  type BucketChange,
  changedBuckets,
  type StoredRows,
  textRow,
  valueAt,
} from '../backend/stored-rows.js'
import { assertNoV2Content } from './check-v2store.js'
import { compactLog } from './compact-log.js'
import { LoweredLog } from './lower-version.js'
import { assertStoreFits, provenState, readMemberLog } from './member-files.js'
import { assertOutputNamed, removeIncomplete } from './new-directory.js'
import { writeDataDirectory } from './write-files.js'

interface ExportOptions {
  readonly dataDir: string
  readonly walDir: string
  /** The new data directory; must be empty or absent. */
  readonly to: string
  readonly toWalDir: string
  readonly version: EtcdVersion
}

/** What was exported, for the message to the user. */
export interface Exported {
  readonly memberId: string
  readonly clusterId: string
  readonly revision: number
  readonly rows: number
  /** Entries that the member does not know to be committed, but that may be acknowledged. */
  readonly uncommittedCount: number
}

function assertFree(directory: string): void {
  if (!existsSync(directory)) return
  if (nodeDisk.stat(directory)?.kind === 'directory' && readdirSync(directory).length === 0) return
  throw new CommandFailure(`${JSON.stringify(directory)} exists and is not an empty directory`)
}

/** Backend changes for etcd version `own`, which rejects higher cluster versions. */
async function changesFor(
  store: StoredRows,
  own: Version,
): Promise<ReadonlyMap<string, BucketChange>> {
  const stored = await valueAt(store, 'cluster', 'clusterVersion')
  const cluster = stored === undefined ? undefined : parseVersion(new TextDecoder().decode(stored))
  const rows: BoltEntry[] = []
  for await (const row of store.rows('cluster')) rows.push(row)
  if (cluster !== undefined && compareVersions(cluster, own) <= 0) {
    return new Map<string, BucketChange>([
      ['cluster', { isEmptied: true, puts: hideDowngrade(rows) }],
      ['meta', storageVersionChange(cluster)],
    ])
  }
  const record = hideDowngrade(rows.filter(isDowngradeTo34))
  const puts = [textRow('clusterVersion', formatVersion(own)), ...record]
  return new Map<string, BucketChange>([
    ['cluster', { isEmptied: true, puts }],
    ['meta', storageVersionChange(own)],
  ])
}

/**
 * Converts a data directory of this project to etcd's format. The result is the same member of the
 * same cluster, with its vote, keys, revisions, leases, users and v2 keys. The source is not
 * modified. The member must be stopped, and only one of the two directories may be used afterwards.
 */
export async function exportDirectory(options: ExportOptions, log: Log): Promise<Exported> {
  const { dataDir, walDir, to, version } = options
  assertOutputNamed(to, 'to')
  if (!hasLevelDbBackend(dataDir)) {
    if (!existsSync(databasePath(dataDir))) throw goFailure('stat', dataDir, { code: 'ENOENT' })
    throw new CommandFailure(`${dataDir} is already in etcd's format and needs no export`)
  }
  removeIncomplete(to)
  assertFree(to)
  assertFree(options.toWalDir)
  const snapDir = snapPath(dataDir)
  const store = await openLevelDbBackend(dataDir, log, walDir)
  try {
    const whole = readMemberLog({ snapDir, walDir, log })
    const position = await readBackendPosition((bucket) => store.rows(bucket))
    assertStoreFits(whole, position.index)
    const read = compactLog(whole, position)
    if (version === '3.6' || version === '3.7') assertNoV2Content(read)
    const own = parseVersion(`${version}.0`)
    invariant(own !== undefined, 'every supported target version can be parsed')
    const changes = await changesFor(store, own)
    const lowered = new LoweredLog(own)
    const entries = read.entries.map((entry) => lowered.entry(entry))
    const { NodeID, ClusterID } = WalMetadata.decode(read.metadata)
    const confChanges = entries.filter(({ type }) => type !== 'EntryNormal')
    const changedIds = confChanges.map(({ data }) => ConfChange.decode(data).nodeId)
    const voters = read.snapshot?.metadata.confState.voters ?? []
    // A sole voter has committed all its entries, even if it was killed before it recorded that.
    const isSoleVoter = [...voters, ...changedIds].every((id) => id === NodeID)
    const hardState = provenState(read, isSoleVoter ? Infinity : position.index)
    const uncommittedCount = entries.filter(({ index }) => index > hardState.commit).length
    const paths = { dataDir: to, walDir: options.toWalDir, log }
    await writeDataDirectory(paths, changedBuckets(store, changes), () => ({
      metadata: read.metadata,
      hardState,
      entries,
      snapshot: read.snapshot && lowered.snapshot(read.snapshot),
    }))
    const { revision, rows } = await statusOf(store)
    const ids = { memberId: idToHex(NodeID), clusterId: idToHex(ClusterID) }
    return { ...ids, revision, rows, uncommittedCount }
  } finally {
    await store.close()
  }
}
