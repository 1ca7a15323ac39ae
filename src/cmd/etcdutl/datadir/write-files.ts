import { writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { dirname } from 'node:path'
import { progressLine } from '../../../cli/progress-line.js'
import { makeDurableDirectory } from '../../../member/compose/durable-directory.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import { nextIteration } from '../../../platform/timers.js'
import type { Log } from '../../../ports/log.js'
import { promisedVoid } from '../../../store/backend/promised.js'
import { type BucketSource, planDatabase } from '../../../store/bolt/database-writer.js'
import type { LargeSnapshot } from '../../../store/snapshot/snapshot-file.js'
import { SnapshotFiles } from '../../../store/snapshot/snapshot-files.js'
import { Wal } from '../../../store/wal/wal.js'
import type { WalSnapshot } from '../../../wire/disk-messages.js'
import type { Entry, HardState } from '../../../wire/raftpb.js'
import { databasePath, snapPath } from '../backend/open-backend.js'
import { type DataPaths, makeDataDirectory } from './new-directory.js'

/** Rows between progress updates, each of which reads the clock. */
const PROGRESS_ROWS = 1000
/** The disk takes this much in the background while the next part of the file is produced. */
const SYNC_BYTES = 32 * 1024 * 1024

/** Writes a database file that must not exist yet; resolves when it is durable. */
export async function writeDatabase(path: string, buckets: readonly BucketSource[]): Promise<void> {
  const planning = progressLine('planning the backend', (count) => `${count} rows`)
  let rows = 0
  const planned = await planDatabase(buckets, () => {
    rows += 1
    if (rows % PROGRESS_ROWS === 0) planning.show(rows, undefined)
  }).finally(planning.end)
  const progress = progressLine('writing the backend')
  const file = await open(path, 'wx', 0o600)
  try {
    let [bytes, syncedBytes] = [0, 0]
    let syncing = Promise.resolve()
    for await (const part of planned.parts(true)) {
      writeFileSync(file.fd, part)
      bytes += part.length
      progress.show(bytes, planned.bytes)
      if (bytes - syncedBytes >= SYNC_BYTES) {
        syncedBytes = bytes
        await syncing
        syncing = file.datasync()
        // The next `await syncing` reports a failure.
        syncing.catch(() => undefined)
      }
      // Signal handlers run only between event-loop iterations.
      await nextIteration()
    }
    await syncing
    await file.sync()
  } finally {
    progress.end()
    await file.close()
  }
  nodeDisk.syncDirectory(dirname(path))
}

/** A member's WAL content and the snapshot that it starts from. */
interface MemberLogContent {
  /** The encoded `etcdserverpb.Metadata`: member id and cluster id. */
  readonly metadata: Uint8Array
  readonly entries: readonly Entry[]
  readonly hardState: HardState
  /** Without a snapshot, the WAL is read from its beginning. */
  readonly snapshot: LargeSnapshot | undefined
}

/** Writes a new snapshot file and WAL. Resolves when they are durable. */
export async function writeMemberLog(
  paths: { readonly snapDir: string; readonly walDir: string; readonly log: Log },
  content: MemberLogContent,
): Promise<void> {
  const { snapDir, walDir, log } = paths
  const { metadata, entries, hardState, snapshot } = content
  makeDurableDirectory(nodeDisk, dirname(walDir))
  const wal = Wal.create({ disk: nodeDisk, directory: walDir, metadata, log })
  const saveSnapshot = async (): Promise<void> => {
    if (snapshot === undefined) return
    const files = new SnapshotFiles({ disk: nodeDisk, directory: snapDir, log })
    await promisedVoid((done) => files.save(snapshot, done))
    const { index, term, confState } = snapshot.metadata
    const record: WalSnapshot = { index, term, confState }
    await promisedVoid((done) => wal.saveSnapshot(record, done))
  }
  const save = (): Promise<true> =>
    promisedVoid((done) => wal.save({ hardState, entries, mustSync: true }, done))
  try {
    // A WAL must not have gaps, so the snapshot record precedes the entries that continue it.
    const followsSnapshot = (entries[0]?.index ?? 1) > 1
    if (followsSnapshot) await saveSnapshot()
    await save()
    if (!followsSnapshot) await saveSnapshot()
  } finally {
    await promisedVoid((done) => wal.close(done))
  }
}

/**
 * Writes a data directory in etcd's formats, complete or not at all. `logContent` is called after
 * the database file is written: a run that fails there converts and logs no entry.
 */
export function writeDataDirectory(
  { log, ...target }: DataPaths & { readonly log: Log },
  buckets: readonly BucketSource[],
  logContent: () => MemberLogContent,
): Promise<void> {
  return makeDataDirectory(target, async ({ dataDir, walDir }) => {
    const snapDir = snapPath(dataDir)
    makeDurableDirectory(nodeDisk, snapDir)
    await writeDatabase(databasePath(dataDir), buckets)
    await writeMemberLog({ snapDir, walDir, log }, logContent())
  })
}
