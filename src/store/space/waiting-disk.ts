import { isNoSpace } from '../../base/no-space.js'
import type { Disk, DiskDone, DiskError, DiskFile, OpenOptions } from '../../ports/disk.js'
import type { DiskSpace } from './disk-space.js'

/**
 * The disk of the WAL and the snapshot files. An asynchronous write that finds the disk full stays
 * in flight until there is space, so the member treats a full disk like a stalled one.
 */
export const waitingDisk = (disk: Disk, space: DiskSpace): Disk => ({
  stat: (path) => disk.stat(path),
  usage: (path) => disk.usage(path),
  list: (directory) => disk.list(directory),
  makeDirectory: (path) => disk.makeDirectory(path),
  rename: (from, to) => disk.rename(from, to),
  remove: (path) => disk.remove(path),
  discard: (path) => disk.discard(path),
  removeTree: (path) => disk.removeTree(path),
  syncDirectory: (path) => disk.syncDirectory(path),
  syncDirectoryAsync: (path, done) => disk.syncDirectoryAsync(path, done),
  read: (path) => disk.read(path),
  readInto: (path, offset, target) => disk.readInto(path, offset, target),
  open: (path, options) => waitingFile(open(disk, path, options), space),
})

/** A file that cannot be created for lack of space or inodes is created by its first write. */
function open(disk: Disk, path: string, options: OpenOptions): DiskFile {
  try {
    return disk.open(path, options)
  } catch (error) {
    if (!isNoSpace(error) || !options.create) throw error
    return lateFile(path, () => disk.open(path, options))
  }
}

function lateFile(path: string, create: () => DiskFile): DiskFile {
  let file: DiskFile | undefined
  const created = (): DiskFile => {
    file ??= create()
    return file
  }
  const whenCreated = (done: DiskDone, start: (file: DiskFile) => void): void => {
    try {
      created()
    } catch (error) {
      done(error as DiskError)
      return
    }
    start(created())
  }
  return {
    path,
    get bytes() {
      return file?.bytes ?? 0
    },
    write: (bytes, offset, done) => whenCreated(done, (it) => it.write(bytes, offset, done)),
    writeSync: (bytes, offset) => created().writeSync(bytes, offset),
    fillZeros: (start, end, done) => whenCreated(done, (it) => it.fillZeros(start, end, done)),
    truncate: (bytes) => created().truncate(bytes),
    sync: () => created().sync(),
    tryLock: () => created().tryLock(),
    close: () => file?.close(),
  }
}

const waitingFile = (file: DiskFile, space: DiskSpace): DiskFile => ({
  path: file.path,
  get bytes() {
    return file.bytes
  },
  write: (bytes, offset, done) => space.write((end) => file.write(bytes, offset, end), done),
  writeSync: (bytes, offset) => file.writeSync(bytes, offset),
  fillZeros: (start, end, done) => file.fillZeros(start, end, done),
  truncate: (bytes) => file.truncate(bytes),
  sync: () => file.sync(),
  tryLock: () => file.tryLock(),
  close: () => file.close(),
})
