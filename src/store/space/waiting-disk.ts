import type { Disk, DiskFile } from '../../ports/disk.js'
import type { DiskSpace } from './disk-space.js'

/**
 * The disk of the WAL and the snapshot files. An asynchronous write that finds the disk full stays
 * in flight until there is space, so the member treats a full disk like a stalled one. That
 * includes the write that creates a lazy file.
 */
export const waitingDisk = (disk: Disk, space: DiskSpace): Disk => ({
  stat: (path) => disk.stat(path),
  usage: (path) => disk.usage(path),
  list: (directory) => disk.list(directory),
  makeDirectory: (path) => disk.makeDirectory(path),
  rename: (from, to) => disk.rename(from, to),
  renameAsync: (from, to, done) => disk.renameAsync(from, to, done),
  remove: (path) => disk.remove(path),
  discard: (path) => disk.discard(path),
  removeTree: (path) => disk.removeTree(path),
  syncDirectory: (path) => disk.syncDirectory(path),
  syncDirectoryAsync: (path, done) => disk.syncDirectoryAsync(path, done),
  read: (path) => disk.read(path),
  readInto: (path, offset, target) => disk.readInto(path, offset, target),
  readIntoAsync: (path, offset, target, done) => disk.readIntoAsync(path, offset, target, done),
  open: (path, options) => waitingFile(disk.open(path, options), space),
})

const waitingFile = (file: DiskFile, space: DiskSpace): DiskFile => ({
  path: file.path,
  get bytes() {
    return file.bytes
  },
  write: (bytes, offset, done) => space.write((end) => file.write(bytes, offset, end), done),
  writeSync: (bytes, offset) => file.writeSync(bytes, offset),
  fillZeros: (start, end, done) => file.fillZeros(start, end, done),
  truncate: (bytes) => file.truncate(bytes),
  truncateAsync: (bytes, done) => file.truncateAsync(bytes, done),
  sync: () => file.sync(),
  tryLock: () => file.tryLock(),
  close: () => file.close(),
})
