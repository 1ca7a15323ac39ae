/** The one place that asks the system for free space. */
import { randomBytes } from 'node:crypto'
import {
  closeSync,
  openSync,
  readFileSync,
  type StatsFs,
  statfsSync,
  statSync,
  unlinkSync,
  writeSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import type { DiskUsage } from '../../ports/disk.js'

const UNKNOWN: DiskUsage = {
  freeBytes: Number.POSITIVE_INFINITY,
  totalBytes: Number.POSITIVE_INFINITY,
}

/** The type of ext2, ext3 and ext4. */
const EXT_TYPE = 0xef53
/** ext4 keeps a little over 2% of its blocks, up to this number, even from root. */
const EXT_KEPT_BLOCKS_MAX = 4096
const EXT_KEPT_SHARE = 1 / 40
/** With fewer free inodes, LevelDB could fail to create its next log and table. */
const FREE_INODES_MIN = 8
const PROBE_BYTES = 1024 * 1024
/** A probe can be slow on a full disk, so its result is reused for this long, ms. */
const PROBE_INTERVAL_MS = 10_000

/** By device number: whether this process may use the reserved blocks. */
const usesReserve = new Map<number, boolean>()
/** By device number: the last probe, while the file system reports that nothing is free. */
const probes = new Map<number, { readonly atMs: number; readonly hasSucceeded: boolean }>()

/** See `Disk.usage`. A report that nothing is free is checked with a real allocation. */
export function diskUsage(path: string): DiskUsage {
  try {
    const stats = statfsSync(path)
    if (stats.blocks === 0) return UNKNOWN
    const found = statSync(path)
    // The counts are in units of `frsize`, which differs on virtiofs. Node.js 20 omits it.
    const blockBytes = (stats as { readonly frsize?: number }).frsize || stats.bsize
    const totalBytes = stats.blocks * blockBytes
    const freeBlocks = freeBlocksOf(stats, found.dev)
    if (!isExhausted(stats, found.dev)) probes.delete(found.dev)
    else if (isReportWrong(found.isDirectory() ? path : dirname(path), found.dev)) {
      const freeBytes = (freeBlocks || stats.bfree) * blockBytes
      return freeBytes === 0 ? UNKNOWN : { freeBytes, totalBytes }
    }
    const isOutOfInodes = stats.files > 0 && stats.ffree < FREE_INODES_MIN
    if (isOutOfInodes) return { freeBytes: 0, totalBytes, isOutOfInodes }
    return { freeBytes: freeBlocks * blockBytes, totalBytes }
  } catch {
    return UNKNOWN
  }
}

function freeBlocksOf({ type, blocks, bfree, bavail }: StatsFs, device: number): number {
  if (type !== EXT_TYPE) return bavail
  if (!usesReserve.has(device)) usesReserve.set(device, mayUseReservedBlocks(device))
  const keptBlocks = Math.min(EXT_KEPT_BLOCKS_MAX, Math.ceil(blocks * EXT_KEPT_SHARE))
  return usesReserve.get(device) ? Math.max(bavail, bfree - keptBlocks) : bavail
}

const isExhausted = (stats: StatsFs, device: number): boolean =>
  freeBlocksOf(stats, device) === 0 || (stats.files > 0 && stats.ffree === 0)

/** ext4 reserves blocks for the user and the group in its mount options, by default for root. */
function mayUseReservedBlocks(device: number): boolean {
  try {
    // Root in a user namespace is another user to the file system.
    if (!/^\s*0\s+0\s/.test(readFileSync('/proc/self/uid_map', 'utf8'))) return false
    const major = Math.floor(device / 2 ** 8) % 2 ** 12
    const minor = (device % 2 ** 8) + Math.floor(device / 2 ** 20) * 2 ** 8
    const mounts = readFileSync('/proc/self/mountinfo', 'utf8').split('\n')
    // An overlay has a device of its own, and does not show the options of the disk below it.
    const mount = mounts.find((line) => line.split(' ')[2] === `${major}:${minor}`) ?? ''
    const [user, group] = [/,resuid=(\d+)/, /,resgid=(\d+)/].map((option) =>
      Number(option.exec(mount)?.[1] ?? 0),
    )
    return process.geteuid?.() === user || (!!group && !!process.getgroups?.().includes(group))
  } catch {
    return false
  }
}

function isReportWrong(directory: string, device: number): boolean {
  const last = probes.get(device)
  const atMs = performance.now()
  if (last !== undefined && atMs - last.atMs < PROBE_INTERVAL_MS) return last.hasSucceeded
  // Another program may have freed space since the first report.
  const hasSucceeded = canAllocate(directory) && isExhausted(statfsSync(directory), device)
  probes.set(device, { atMs, hasSucceeded })
  return hasSucceeded
}

/** The bytes are random, so that a compressing file system has to store them. */
function canAllocate(directory: string): boolean {
  const path = join(directory, 'probe.tmp')
  try {
    const descriptor = openSync(path, 'w', 0o600)
    try {
      unlinkSync(path)
      return writeSync(descriptor, randomBytes(PROBE_BYTES)) === PROBE_BYTES
    } finally {
      closeSync(descriptor)
    }
  } catch {
    return false
  }
}
