import { join } from 'node:path'
import { failureText } from '../../../base/failure-text.js'
import { shellWord } from '../../../base/format/shell-word.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import type { Entry } from '../../../wire/raftpb.js'
import { isEncodedFile } from '../backend/encoded-file.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { withTemporaryDirectory } from '../context/temporary-directory.js'
import { decodeSnapshot } from '../snapshot/encoded-snapshot.js'
import { verifySnapshotSum } from '../snapshot/snapshot-file.js'
import { type BackendCopy, surveyBackend } from './backend-copy.js'
import { boltSource } from './backend-sources.js'
import { operationsOf, requestOf, writesOf } from './logged-writes.js'
import { backendOf, isBehind, rowsDiffer } from './one-history.js'
import { conflictWith, mayConflictWith, type Survivor } from './survivor.js'

/** A snapshot file as it was given, and its plain copy if it is compressed or encrypted. */
export interface BackupFile {
  readonly path: string
  readonly decoded: string | undefined
}

/** Runs `work` while temporary plain copies of the compressed or encrypted files exist. */
export function withBackupFiles(
  paths: readonly string[],
  identityFiles: readonly string[],
  work: (files: readonly BackupFile[]) => Promise<void>,
): Promise<void> {
  if (!paths.some(isEncodedFile)) return work(paths.map((path) => ({ path, decoded: undefined })))
  return withTemporaryDirectory(async (directory) => {
    const files: BackupFile[] = []
    for (const [at, path] of paths.entries()) {
      const decoded = isEncodedFile(path) ? join(directory, `${at}.db`) : undefined
      if (decoded !== undefined) await decodeSnapshot(path, decoded, identityFiles)
      files.push({ path, decoded })
    }
    await work(files)
  })
}

/**
 * Reads a saved snapshot. Throws if it is corrupt, or does not share its history with the
 * directories. A backup has no cluster id, and a restore can reuse both member ids and revisions.
 */
export async function readBackup(
  { path, decoded }: BackupFile,
  survivors: readonly Survivor[],
  access: StoreAccess,
  skipsRestoreCheck: boolean,
): Promise<BackendCopy> {
  try {
    if (decoded === undefined) await verifySnapshotSum(path)
    const backup = await surveyBackend({ ...(await boltSource(decoded ?? path, access)), path })
    const { members, removed } = backup.position.membership
    const ids = new Set([...members.map(({ id }) => id), ...removed])
    const known = survivors.flatMap((one) => [
      one.id,
      ...one.members.map(({ id }) => id),
      ...(one.backends[0]?.position.membership.removed ?? []),
    ])
    if (!known.some((id) => ids.has(id))) throw new Error('it belongs to another cluster')
    for (const survivor of survivors) {
      if (await contradicts(backup, survivor))
        throw new Error(`its history differs from that of ${shellWord(survivor.dataDir)}`)
    }
    if (!skipsRestoreCheck) assertComparable(survivors)
    return backup
  } catch (error) {
    throw new CommandFailure(`cannot use the backup ${shellWord(path)}: ${failureText(error)}`)
  }
}

/**
 * Throws if only a backend could show that a backup is from after a restore. The WAL cannot: its
 * indexes start again, and it does not record which writes succeeded.
 */
function assertComparable(survivors: readonly Survivor[]): void {
  const restored = survivors.find(({ beginsEmpty }) => !beginsEmpty)
  if (restored === undefined || survivors.some(({ backends }) => backends.length > 0)) return
  throw new Error(
    `${shellWord(restored.dataDir)} has no intact backend, and its WAL may begin with a restore. ` +
      'The backup may be from before that restore, and would replace the later writes. ' +
      'If it was taken later, or there was no restore, add --skip-restore-check. ' +
      'If the cluster was restored from it, repeat that restore into a new directory, with the ' +
      'same flags and revision bump, and pass that directory instead. If it is older, omit it',
  )
}

async function contradicts(backup: BackendCopy, survivor: Survivor): Promise<boolean> {
  const conflict = conflictWith(survivor, backup)
  if (conflict !== undefined && conflict.index <= survivor.commit) return true
  const own = await backendOf(survivor)
  if (seemsLater(backup, survivor) && lacksWrites(backup, survivor, own)) return true
  return isBehind(backup, own) || rowsDiffer(backup, own)
}

const seemsLater = (backup: BackendCopy, survivor: Survivor): boolean =>
  conflictWith(survivor, backup) !== undefined ||
  mayConflictWith(survivor, backup) ||
  backup.position.index > survivor.end.index

/**
 * Whether a backup has no revision for the writes that only the WAL of a restored member has. Such
 * a member counts its entries from 1 again, so a backup from before the restore can seem later.
 */
function lacksWrites(backup: BackendCopy, survivor: Survivor, own: BackendCopy): boolean {
  if (own.kind === 'fragments') return false
  const revisionOf = ({ revision, compaction }: BackendCopy): number =>
    Math.max(revision, compaction.scheduled)
  if (revisionOf(backup) > revisionOf(own)) return false
  return hasWritesSinceRestore(survivor, own.position.index)
}

/** Whether the WAL begins with a restore, and writes a key after this index. */
function hasWritesSinceRestore({ beginsEmpty, entries }: Survivor, index: number): boolean {
  const isWrite = (entry: Entry): boolean => writesOf(operationsOf(requestOf(entry))).length > 0
  return !beginsEmpty && entries.some((entry) => entry.index > index && isWrite(entry))
}
