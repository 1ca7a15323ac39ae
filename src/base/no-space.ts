/** The thresholds and the errors of a full disk. */
import { failureKind } from './system-error.js'

const LOW_BYTES_MAX = 64 * 1024 * 1024
/** On a small disk, the low-space threshold is this fraction of the disk's size. */
const LOW_SHARE = 1 / 10

interface DiskSize {
  readonly totalBytes: number
}

/** The free space below which a disk is low on space. */
export const lowBytesOf = ({ totalBytes }: DiskSize): number =>
  Math.floor(Math.min(LOW_BYTES_MAX, totalBytes * LOW_SHARE))

/** Space for LevelDB's background work or for a restart. It is also the size of the reserve. */
export const headroomBytesOf = (size: DiskSize): number => Math.floor(lowBytesOf(size) / 4)

/** An error with the system's code for a full disk. */
export const noSpaceError = (message: string, cause?: unknown): Error =>
  Object.assign(new Error(message, { cause }), { code: 'ENOSPC' })

/** Whether the error was caused by a lack of free blocks or inodes, or by a disk quota. */
export const isNoSpace = (error: unknown): boolean => failureKind(error) === 'NO_SPACE'
