import { randomBytes } from 'node:crypto'
import { readdirSync, rmdirSync } from 'node:fs'
import { join } from 'node:path'
import { idToHex, type MemberId, memberId } from '../../../base/ids.js'
import { MEMBERS_PATH, REMOVED_MEMBERS_PATH } from '../../../base/v2/paths.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import type { FlagValues } from '../../../cli/flag.js'
import { type ClusterMember, encodeMember } from '../../../core/membership/cluster-member.js'
import { saveAttributes, saveNewMember } from '../../../core/membership/membership-tree.js'
import { clusterRequestOf } from '../../../core/v2store/apply-request.js'
import { V2Store } from '../../../core/v2store/store.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import type { Log } from '../../../ports/log.js'
import { openEntry } from '../../../wire/raft-envelope.js'
import { ConfState, type Entry, type Snapshot } from '../../../wire/raftpb.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { hasLevelDbBackend, openBackendOf, snapPath, walPath } from '../backend/open-backend.js'
import {
  type BucketChange,
  changedBuckets,
  counterBytes,
  counterOf,
  type StoredRows,
  textRow,
  valueAt,
} from '../backend/stored-rows.js'
import { assertStoreFits, provenState, readMemberLog } from './member-files.js'
import { assertOutputNamed, removeIncomplete } from './new-directory.js'
import { writeDataDirectory } from './write-files.js'

interface BackupOptions {
  readonly dataDir: string
  readonly walDir: string
  readonly backupDir: string
  readonly backupWalDir: string
  /** Without it, only v2 data is kept. */
  readonly withV3: boolean
}

/** Reads the flags of `etcdutl backup`, which the v2 `etcdctl backup` shares. */
export function backupOptionsOf(values: FlagValues): BackupOptions {
  const [dataDir, backupDir] = [values.text('data-dir'), values.text('backup-dir')]
  return {
    dataDir,
    backupDir,
    walDir: values.text('wal-dir') || walPath(dataDir),
    backupWalDir: values.text('backup-wal-dir') || walPath(backupDir),
    withV3: values.isOn('with-v3'),
  }
}

/** The only member listed in a backup. It never runs: `--force-new-cluster` replaces it. */
function placeholder(): ClusterMember {
  return {
    id: memberId(randomBytes(8).readBigUInt64BE()),
    name: 'etcdctl-v2-backup',
    peerUrls: ['http://use-flag--force-new-cluster:2080'],
    clientUrls: [],
    isLearner: false,
  }
}

/** The snapshot with the placeholder as the only member. */
function translateSnapshot(snapshot: Snapshot, member: ClusterMember): Snapshot {
  const tree = new V2Store()
  const recovered = tree.recover(snapshot.data)
  if (recovered.kind === 'unreadable') {
    throw new CommandFailure(`cannot translate v2store: ${recovered.reason}`)
  }
  for (const path of [MEMBERS_PATH, REMOVED_MEMBERS_PATH]) {
    tree.delete({ path, nowMs: 0, isDirectory: true, isRecursive: true })
  }
  saveNewMember(tree, member)
  saveAttributes(tree, member.id, member)
  const voters: MemberId[] = [member.id]
  return {
    data: tree.saveNoCopy(),
    metadata: { ...snapshot.metadata, confState: ConfState.create({ voters }) },
  }
}

/** The log message for an entry that is dropped; undefined if the entry is kept. */
function reasonToDrop(entry: Entry, withV3: boolean): string | undefined {
  if (entry.type !== 'EntryNormal') return 'ignoring EntryConfChange raft entry'
  const opened = openEntry(entry.data)
  if (opened.kind === 'v2') {
    const isAttributes = clusterRequestOf(opened.request)?.kind === 'member-attributes'
    return isAttributes ? 'ignoring member attribute update on' : undefined
  }
  if (opened.kind !== 'v3') return undefined
  if (opened.operation === 'clusterMemberAttrSet') return 'ignoring cluster_member_attr_set'
  return withV3 ? undefined : 'ignoring v3 raft entry'
}

/** A dropped entry becomes an empty entry, so that indexes are preserved. */
function translateEntries(entries: readonly Entry[], withV3: boolean, log: Log): readonly Entry[] {
  return entries.map((entry) => {
    const reason = reasonToDrop(entry, withV3)
    if (reason === undefined) return entry
    log.info(reason, { index: entry.index })
    const { term, index } = entry
    return { type: 'EntryNormal', term, index, data: new Uint8Array(0) }
  })
}

function storeChanges(member: ClusterMember): Map<string, BucketChange> {
  const row = textRow(idToHex(member.id), encodeMember(member))
  return new Map<string, BucketChange>([
    ['cluster', { isEmptied: true }],
    ['members', { isEmptied: true, puts: [row] }],
    ['members_removed', { isEmptied: true }],
  ])
}

/** Removes empty `member` directories from the output directory. Throws if one has content. */
function clearOutput(backupDir: string): void {
  removeIncomplete(backupDir)
  for (const directory of [snapPath(backupDir), walPath(backupDir), join(backupDir, 'member')]) {
    if (nodeDisk.stat(directory) === undefined) continue
    if (readdirSync(directory).length > 0) {
      throw new CommandFailure(`backup-dir ${JSON.stringify(directory)} is not empty`)
    }
    rmdirSync(directory)
  }
}

/**
 * Copies a member's data to a directory for `etcd --force-new-cluster`. A LevelDB backend is
 * converted to etcd's format. v2 keys are in the WAL and snapshots, so the member may keep running
 * if v3 data is not included.
 */
export async function backUp(options: BackupOptions, access: StoreAccess): Promise<void> {
  const { dataDir, backupDir, backupWalDir, withV3 } = options
  const { log } = access
  assertOutputNamed(backupDir, 'backup-dir')
  const store = withV3 ? await openBackendOf(dataDir, access, options.walDir) : undefined
  try {
    const snapDir = snapPath(dataDir)
    const read = readMemberLog({ snapDir, walDir: options.walDir, log })
    const applied =
      store === undefined ? 0 : counterOf(await valueAt(store, 'meta', 'consistent_index'))
    if (store !== undefined) assertStoreFits(read, applied)
    // This server writes the commit index only together with later entries, and its backend lags
    // too. So all entries count as committed, because the last ones may have been acknowledged.
    const hardState = provenState(read, hasLevelDbBackend(dataDir) ? Infinity : applied)
    const member = placeholder()
    const changes = storeChanges(member)
    const kept: Pick<StoredRows, 'buckets' | 'rows'> = store ?? { buckets: [], rows: () => [] }
    if (store === undefined) {
      const puts = [
        textRow('consistent_index', counterBytes(hardState.commit)),
        textRow('term', counterBytes(hardState.term)),
      ]
      changes.set('meta', { puts })
    }
    clearOutput(backupDir)
    const paths = { dataDir: backupDir, walDir: backupWalDir, log }
    await writeDataDirectory(paths, changedBuckets(kept, changes), () => ({
      metadata: read.metadata,
      entries: translateEntries(read.entries, withV3, log),
      hardState,
      snapshot: read.snapshot === undefined ? undefined : translateSnapshot(read.snapshot, member),
    }))
  } finally {
    await store?.close()
  }
}
