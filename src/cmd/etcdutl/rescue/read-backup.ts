import { join } from 'node:path'
import { failureText } from '../../../base/failure-text.js'
import { shellWord } from '../../../base/format/shell-word.js'
import { idToHex } from '../../../base/ids.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { areDifferentHistories, parseHistoryId } from '../../../net/peer/context/history-id.js'
import { isEncodedFile } from '../backend/encoded-file.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { withTemporaryDirectory } from '../context/temporary-directory.js'
import { decodeSnapshot } from '../snapshot/encoded-snapshot.js'
import { verifySnapshotSum } from '../snapshot/snapshot-file.js'
import { type BackendCopy, surveyBackend } from './backend-copy.js'
import { boltSource } from './backend-sources.js'
import { backendOf, isBehind, rowsDiffer } from './one-history.js'
import { conflictWith, type Survivor } from './survivor.js'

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
 * Reads a saved snapshot. Throws if it is corrupt, or is not known to share its history with the
 * directories. `skipsRestoreCheck` accepts a backup whose history is unknown, but never one whose
 * history is known to differ.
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
    const { origin } = backup
    const history = parseHistoryId(origin?.history)
    const reject = (reason: string): Error => new Error(reason + restoreAdvice(backup, survivors))
    if (!hasMemberOf(backup, survivors)) throw reject('it belongs to another cluster')
    for (const survivor of survivors) {
      const { clusterId, dataDir, historyId } = survivor
      if (origin !== undefined && clusterId !== undefined && origin.clusterId !== clusterId) {
        throw reject(
          `it belongs to another cluster, ${idToHex(origin.clusterId)}, and ` +
            `${shellWord(dataDir)} to ${idToHex(clusterId)}`,
        )
      }
      if (areDifferentHistories(history, historyId) || (await contradicts(backup, survivor)))
        throw reject(`its history differs from that of ${shellWord(dataDir)}`)
    }
    const isKnown =
      history.firstRequest !== undefined &&
      survivors.some(({ historyId }) => historyId.firstRequest === history.firstRequest)
    if (isKnown || skipsRestoreCheck) return backup
    const lacking = history.firstRequest === undefined ? 'it records no' : 'no directory has a'
    throw new Error(
      `${lacking} history id, so it may be from before a restore of the cluster, and would then ` +
        'replace the later writes. If it was taken after the last restore, or there was no ' +
        `restore, add --skip-restore-check${restoreAdvice(backup, survivors)}`,
    )
  } catch (error) {
    throw new CommandFailure(`cannot use the backup ${shellWord(path)}: ${failureText(error)}`)
  }
}

/** Finds a foreign backup also if it has no record, or no WAL is left with the cluster id. */
function hasMemberOf({ position }: BackendCopy, survivors: readonly Survivor[]): boolean {
  const { members, removed } = position.membership
  const ids = new Set([...members.map(({ id }) => id), ...removed])
  const known = survivors.flatMap((one) => [
    one.id,
    ...one.members.map(({ id }) => id),
    ...(one.backends[0]?.position.membership.removed ?? []),
  ])
  return known.some((id) => ids.has(id))
}

/** A copy of a directory, or `--force-new-cluster`, forks a history without changing its ids. */
async function contradicts(backup: BackendCopy, survivor: Survivor): Promise<boolean> {
  const conflict = conflictWith(survivor, backup)
  if (conflict !== undefined && conflict.index <= survivor.commit) return true
  const own = await backendOf(survivor)
  return isBehind(backup, own) || rowsDiffer(backup, own)
}

/** How to use a backup that the cluster may have been restored from; empty if it was not. */
function restoreAdvice(backup: BackendCopy, survivors: readonly Survivor[]): string {
  const [base] = survivors.flatMap(({ historyId }) => historyId.baseRevision ?? [])
  const amount = (base ?? 0) - Math.max(backup.revision, backup.compaction.scheduled)
  // A restore never lowers the revision.
  if (base !== undefined && amount < 0) return ''
  const flags = `--bump-revision ${amount}${amount > 0 ? ' --mark-compacted' : ''}`
  const bump = base === undefined ? 'the same --bump-revision, which is 0 if it had none' : flags
  return (
    '. If the cluster was restored from it, repeat that restore into a new directory, with the ' +
    `same flags and ${bump}, and pass that directory instead. If it is older, omit it`
  )
}
