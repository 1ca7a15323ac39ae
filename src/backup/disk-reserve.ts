import { stat, statfs } from 'node:fs/promises'
import { isNoSpace } from '../base/no-space.js'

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
  return (
    isNoSpace(error) || (error instanceof Error && /QuotaExceeded|StorageFull/.test(error.name))
  )
}

/**
 * Throws if `directory` is on the member's data disk and that disk is nearly full. A backup can be
 * retried, but a member exits when its disk is full.
 */
export async function assertFreeSpace(
  directory: string,
  { path, reservedBytes }: DataDisk,
): Promise<void> {
  const [own, other] = await Promise.all([stat(path), stat(directory)])
  if (own.dev !== other.dev) return
  const { bavail, blocks, bsize } = await statfs(directory)
  const freeBytes = bavail * bsize
  const neededBytes = reservedBytes ?? Math.min(RESERVED_BYTES, blocks * bsize * RESERVED_PART)
  if (freeBytes >= neededBytes) return
  const [free, reserved] = [freeBytes, neededBytes].map((bytes) => Math.floor(bytes / MEBIBYTE))
  throw new DiskReserveError(
    `only ${free} MiB are free on the disk of the member's data, which needs ${reserved} itself: ` +
      'free some space, or save backups to another disk',
  )
}
