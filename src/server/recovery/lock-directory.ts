import { systemErrorName } from '../../base/system-error.js'
import type { DiskFile } from '../../ports/disk.js'
import { LIVE, RECEIVING } from '../../store/backend/engine-names.js'
import { segmentsAmong } from '../../store/wal/segment-name.js'
import { walErrorTexts } from '../../store/wal/wal-error.js'
import { type DataLocation, isDiskError, memberPath, namesIn } from './data-location.js'
import { RecoveryError } from './recovery-error.js'

/** Release a lock just before the WAL or LevelDB takes it. Each call may be repeated. */
export interface DirectoryLock {
  releaseWal(): void
  releaseBackend(): void
  release(): void
}

/**
 * Keeps other processes out of a data directory, with the locks of a running member: on the newest
 * WAL file, and LevelDB's. Creates and changes nothing. Throws RecoveryError IN_USE.
 */
export function lockDirectory(location: DataLocation): DirectoryLock {
  const { disk, walDir } = location
  const wal: DiskFile[] = []
  const backend: DiskFile[] = []
  const close = (...lists: DiskFile[][]): void => {
    for (const file of lists.flatMap((list) => list.splice(0))) file.close()
  }
  try {
    // The WAL comes first. Closing LOCK would unlock it for a member in this same process.
    const tail = segmentsAmong(namesIn(disk, walDir)).at(-1)
    if (tail !== undefined) lockFile(location, `${walDir}/${tail.name}`, wal)
    for (const name of [LIVE, RECEIVING])
      lockFile(location, memberPath(location, name, 'LOCK'), backend)
  } catch (error) {
    close(wal, backend)
    throw error
  }
  return {
    releaseWal: () => close(wal),
    releaseBackend: () => close(backend),
    release: () => close(wal, backend),
  }
}

function lockFile({ disk, dataDir }: DataLocation, path: string, held: DiskFile[]): void {
  let file: DiskFile
  try {
    file = disk.open(path, { create: false, isDurable: false })
  } catch (error) {
    // A read-only directory cannot be locked, but it can be inspected.
    if (isDiskError(error) && (error.code === 'NOT_FOUND' || error.code === 'DENIED')) return
    // On Windows, LevelDB's lock is to open the file exclusively.
    if (isDiskError(error) && systemErrorName(error.cause) === 'EBUSY') throw inUse(dataDir, path)
    throw error
  }
  held.push(file)
  if (file.tryLock() === 'held') throw inUse(dataDir, path)
}

/** The error for a directory in which another process has locked `path`. */
export function inUse(dataDir: string, path: string): RecoveryError {
  const text = `${dataDir} is in use: stop the member that runs on it first`
  return new RecoveryError({
    code: 'IN_USE',
    problem: `${walErrorTexts.LOCKED}: ${path}`,
    advice: { action: 'stop-process', paths: [], text },
  })
}
