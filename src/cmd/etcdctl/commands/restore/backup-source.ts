/** Reads the keys of a range from a snapshot file or a backup location, with etcdutl's code. */
import { isDirectory, splitPath } from '../../../../backup/backup-reader.js'
import { isObjectStore } from '../../../../backup/open-target.js'
import { latin1FromBytes } from '../../../../base/bytes/latin1.js'
import { failureText } from '../../../../base/failure-text.js'
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import { ClientError } from '../../../../client/client-error.js'
import { isInRange, type KeyRange } from '../../../../key-restore/key-store.js'
import type { RestoreSource } from '../../../../key-restore/scan.js'
import { installNativeCrc32c } from '../../../../platform/native-crc32c.js'
import type { Log } from '../../../../ports/log.js'
import { KeyValue } from '../../../../wire/mvccpb.js'
import { isEncodedFile } from '../../../etcdutl/backend/encoded-file.js'
import { rowOf } from '../../../etcdutl/backend/offline-store.js'
import type { StoredRows } from '../../../etcdutl/backend/stored-rows.js'
import { consoleLog } from '../../../etcdutl/context/console-log.js'
import { withTemporaryDirectory } from '../../../etcdutl/context/temporary-directory.js'
import { openEncodedSnapshot } from '../../../etcdutl/snapshot/encoded-snapshot.js'
import { oldestRevisionOf } from '../../../etcdutl/snapshot/past-revision.js'
import { needsBackupSet, openPointInTime } from '../../../etcdutl/snapshot/point-in-time.js'
import type { RestoredContent, SourceOptions } from '../../../etcdutl/snapshot/saved-content.js'
import { openSnapshotFile } from '../../../etcdutl/snapshot/snapshot-file.js'
import type { Replayed, RestoreTarget } from '../../../etcdutl/snapshot/timeline-replay.js'
import type { Session } from '../../session/session.js'
import { KeySpool } from './key-spool.js'
import { timeText } from './time-argument.js'

/** The keys of `--from` at the target. The caller must close them. */
export async function readBackup(
  session: Session,
  range: KeyRange,
  target: RestoreTarget,
): Promise<{ source: RestoreSource; revision: number; close: () => void }> {
  checkTarget(session.flags.text('from'), target)
  let spool: KeySpool | undefined
  try {
    return await withBackupOptions(session, target, async (options, log) => {
      const keys = new KeySpool()
      spool = keys
      const { store } = await openBackup(options, log)
      const revision = await copyKeys(store, range, target.toRevision, keys).finally(store.close)
      return { source: () => keys.pages(), revision, close: () => keys.close() }
    })
  } catch (error) {
    spool?.close()
    throw error
  }
}

/** Runs `work` with the options for reading `--from` into a temporary directory. */
export async function withBackupOptions<Result>(
  { flags, console }: Session,
  target: RestoreTarget,
  work: (options: SourceOptions, log: Log) => Promise<Result>,
): Promise<Result> {
  installNativeCrc32c()
  const log = { ...consoleLog((text) => console.err(text)), info: () => undefined }
  const options = {
    path: flags.text('from'),
    identityFiles: flags.list('identity-file'),
    skipsHashCheck: flags.isOn('skip-hash-check'),
    ...target,
  }
  try {
    return await withTemporaryDirectory((dataDir) => work({ ...options, dataDir }, log))
  } catch (error) {
    if (error instanceof ClientError) throw error
    throw new CommandFailure(`cannot use --from: ${withOwnFlags(failureText(error))}`)
  }
}

function checkTarget(path: string, { toRevision, toTimeMs }: RestoreTarget): void {
  const { store, only } = splitPath(path)
  if (store !== undefined) return
  const isLocation = isObjectStore(path) || isDirectory(path) || only !== undefined
  // The latest state of a WAL archive usually includes the bad write.
  if (isLocation && toRevision === 0 && toTimeMs === undefined)
    throw badArguments('--from with a backup location needs --rev or --time')
  if (!isLocation && toTimeMs !== undefined)
    throw badArguments('--time needs a backup location in --from: for a snapshot file, use --rev')
}

/** Opens the state at the target. */
export function openBackup(options: SourceOptions, log: Log): Promise<RestoredContent> {
  const { path, toTimeMs } = options
  if (!needsBackupSet(path, options))
    return (isEncodedFile(path) ? openEncodedSnapshot : openSnapshotFile)(options, { log })
  // The cluster is running, so it may have writes from before that time that are not archived yet.
  const onReplayed = ({ isAtTarget, revision, timeMs }: Replayed): void => {
    if (isAtTarget || toTimeMs === undefined) return
    throw new CommandFailure(
      `the backups end at ${timeText(timeMs)} with revision ${revision}, so the state at ` +
        `${timeText(toTimeMs)} may be that revision or a later one: use --rev`,
    )
  }
  return openPointInTime(options, { log }, onReplayed)
}

/** Copies the range as of a revision, 0 for the newest, and returns that revision. */
async function copyKeys(
  store: StoredRows,
  range: KeyRange,
  revision: number,
  spool: KeySpool,
): Promise<number> {
  const oldest = await oldestRevisionOf(store)
  if (revision > 0 && revision < oldest)
    throw new CommandFailure(`it has no revision before ${oldest}: use an older backup`)
  let newest = Math.max(oldest, 1)
  for await (const entry of store.rows('key')) {
    const row = rowOf(entry)
    if (row === undefined) continue
    if (revision > 0 && row.main > revision) return revision
    newest = Math.max(newest, row.main)
    const { key: bytes, value, lease } = KeyValue.decode(row.value)
    const key = latin1FromBytes(bytes)
    if (!isInRange(key, range)) continue
    if (row.isTombstone) spool.delete(key)
    else spool.put(key, value, lease)
  }
  if (revision <= newest) return newest
  throw new CommandFailure(`it ends at revision ${newest}: use --rev ${newest}, or a newer backup`)
}

/** The advice in etcdutl's errors names the flags of `etcdutl snapshot restore`. */
const withOwnFlags = (message: string): string =>
  message
    .replace(/revision (\d+) instead, add --accept-data-loss/, 'revision $1 instead, use --rev $1')
    .replaceAll('--to-revision', '--rev')
    .replace(/snapshot missing hash.*/, '$&. For an export or `get -w json`, use "etcdctl apply"')
