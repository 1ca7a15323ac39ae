import { stat, statfs } from 'node:fs/promises'
import { isError } from '../base/any-realm.js'
import { isNoSpace } from '../base/no-space.js'
import { diskUsage } from '../platform/fs/disk-usage.js'

/** Space that backups leave free on the member's data disk: enough for two WAL segments. */
const RESERVED_BYTES = 128 * 1024 * 1024
/** On a small disk, at most this fraction is reserved. */
const RESERVED_PART = 0.1
const MEBIBYTE = 1024 * 1024

/** The disk of a member's data directory, and the space to keep free on it. */
export interface DataDisk {
  readonly path: string
  /** Default 128 MiB, or a tenth of a smaller disk. */
  readonly reservedBytes?: number
}

/** A backup would use the space that is reserved for the member. */
class DiskReserveError extends Error {
  readonly code = 'ENOSPC'
}

/** Whether a write failed because a disk, a quota or an S3 server is full. */
export function isOutOfSpace(error: unknown): boolean {
  return isNoSpace(error) || (isError(error) && /QuotaExceeded|StorageFull/.test(error.name))
}

/**
 * The statfs types of ext4, XFS, F2FS, tmpfs and overlayfs. Other file systems, such as Btrfs, ZFS
 * and NFS, may keep a deleted file in a snapshot.
 */
const RETURNS_SPACE = new Set([0xef53, 0x58465342, 0xf2f52010, 0x01021994, 0x794c7630])

/** Whether the member's data is on the disk of `directory`. */
async function isShared(directory: string, dataDisk: DataDisk): Promise<boolean> {
  const [own, other] = await Promise.all([stat(dataDisk.path), stat(directory)])
  return own.dev === other.dev
}

const reserveOf = ({ reservedBytes }: DataDisk, totalBytes: number): number =>
  reservedBytes ?? Math.min(RESERVED_BYTES, totalBytes * RESERVED_PART)

/**
 * The space that backups may still use in `directory`; negative if the member's reserve is in use.
 * Undefined if a deletion is not known to return space on this file system.
 */
export async function usableBytes(
  directory: string,
  dataDisk: DataDisk | undefined,
): Promise<number | undefined> {
  // `diskUsage` is synchronous, so it must not be called for a network file system.
  if (!RETURNS_SPACE.has((await statfs(directory)).type)) return undefined
  const { freeBytes, totalBytes } = diskUsage(directory)
  const hasReserve = dataDisk !== undefined && (await isShared(directory, dataDisk))
  return freeBytes - (hasReserve ? reserveOf(dataDisk, totalBytes) : 0)
}

/**
 * Throws if `directory` is on the member's data disk and that disk is nearly full. A backup can be
 * retried, but a member stops accepting writes when its disk is full.
 */
export async function assertFreeSpace(directory: string, dataDisk: DataDisk): Promise<void> {
  if (!(await isShared(directory, dataDisk))) return
  const { freeBytes, totalBytes } = diskUsage(directory)
  const reservedBytes = reserveOf(dataDisk, totalBytes)
  if (freeBytes >= reservedBytes) return
  const [free, reserved] = [freeBytes, reservedBytes].map((bytes) => Math.floor(bytes / MEBIBYTE))
  throw new DiskReserveError(
    `only ${free} MiB are free on the disk of the member's data, which needs ${reserved} itself: ` +
      'free some space, or save backups to another disk',
  )
}
