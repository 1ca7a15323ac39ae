/** What a single snapshot file contributes to a restore. */
import { readdirSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { BackupReader } from '../../../backup/backup-reader.js'
import { groupBackupFiles, positionOf } from '../../../backup/file-names.js'
import type { LargeBytes } from '../../../base/bytes/large-bytes.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { V2Store } from '../../../core/v2store/store.js'
import type { Log } from '../../../ports/log.js'
import { storedV2State, v2StateOfDatabase } from '../../../store/backend/v2-bucket.js'
import type { BoltFile } from '../../../store/bolt/bolt-file.js'
import type { OpenedDatabase } from '../backend/open-backend.js'
import type { StoredRows } from '../backend/stored-rows.js'

/** Selects a state in a snapshot file or a backup location. */
export interface SourceOptions {
  readonly path: string
  /** Where a backup can be unpacked. */
  readonly dataDir: string
  readonly skipsHashCheck?: boolean
  /** Drops changes after this revision; 0 keeps all. */
  readonly toRevision: number
  /** Drops changes after this time; undefined keeps all. */
  readonly toTimeMs?: number | undefined
  /** The files with the age identities for encrypted backups. */
  readonly identityFiles?: readonly string[]
  /** Whether to restore an earlier state if automatic backups do not reach the target. */
  readonly acceptsDataLoss?: boolean
  /** Overrides the decision whether the v2 data of a snapshot is current. */
  readonly v2Data?: 'restore' | 'omit' | undefined
}

/** The initial state of a new cluster. */
export interface RestoredContent {
  readonly store: StoredRows
  /** The v2 store in snapshot format, if there is one. */
  readonly v2State: LargeBytes | undefined
  /** Drops changes after this revision; 0 keeps all. */
  readonly toRevision: number
}

type FileOptions = Omit<SourceOptions, 'dataDir'>

/**
 * The content of `store`, which is the snapshot at `options.path`. Closes the store if it throws.
 * `reader` has the snapshot's location, if that is open already.
 */
export async function savedContent(
  store: OpenedDatabase,
  options: FileOptions,
  log: Log,
  reader?: { readonly location: BackupReader; readonly name: string },
): Promise<RestoredContent> {
  const { toRevision } = options
  try {
    const v2State =
      v2StateOfDatabase(store.file) ??
      (await (reader === undefined
        ? v2StateBeside(options, log)
        : v2StateOfPosition(reader.location, reader.name, log))) ??
      v2StateOfChangedFile(store.file, options, log)
    return { store, v2State, toRevision }
  } catch (error) {
    await store.close()
    throw error
  }
}

/**
 * The v2 data in a file that another program has written. etcd carries it along unchanged while it
 * applies entries. Its `etcdutl hashkv` and `bbolt compact` rewrite a snapshot without applying
 * any, and leave no valid SHA-256. Throws if the file may be of either kind.
 */
function v2StateOfChangedFile(
  file: BoltFile,
  { path, skipsHashCheck, v2Data }: FileOptions,
  log: Log,
): LargeBytes | undefined {
  const stored = v2Data === 'omit' ? undefined : storedV2State(file)
  if (stored === undefined || v2Data === 'restore') return stored?.json
  if (stored.hasIndexOfFile && skipsHashCheck === true) {
    throw new CommandFailure(
      `another program has changed ${path}, so its v2 data may be outdated. If that was an ` +
        'offline tool, such as "etcdutl hashkv" or "bbolt compact", run "etcdutl snapshot ' +
        'restore" with --v2-data=restore. If etcd has run on the file, use --v2-data=omit',
    )
  }
  log.warn('ignoring outdated v2 data that another program copied into this file', { path })
  return undefined
}

/** In the automatic backups of 1.x, only the position file has the v2 store. */
async function v2StateOfPosition(
  reader: BackupReader,
  name: string,
  log: Log,
): Promise<Uint8Array | undefined> {
  const position = positionOf(name, reader.files)
  if (position === undefined) return undefined
  const snapshot = await reader.position(position)
  if (snapshot === undefined) {
    log.warn('if a release before 2.0.0 saved this snapshot, its v2 data is not restored', {
      error: reader.unusable.get(position.name),
    })
    return undefined
  }
  // Without v2 keys, the result must be the same as for a copy of the snapshot in another place.
  const v2 = new V2Store()
  const isEmpty = v2.recover(snapshot.data).kind === 'recovered' && v2.holdsOnlyClusterData
  return isEmpty ? undefined : snapshot.data
}

async function v2StateBeside(
  { path, identityFiles }: FileOptions,
  log: Log,
): Promise<Uint8Array | undefined> {
  const [directory, name] = [dirname(path), basename(path)]
  try {
    if (positionOf(name, groupBackupFiles(readdirSync(directory))) === undefined) return undefined
  } catch {
    // Permission to read the file is enough for a restore.
    return undefined
  }
  return BackupReader.use(directory, { identityFiles, log }, (reader) =>
    v2StateOfPosition(reader, name, log),
  )
}
