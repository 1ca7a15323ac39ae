import type { SimulatedDisk } from './disk.js'
import type { Prng } from './prng.js'

/** What can happen to a segment file between two runs of a member. */
export const SEGMENT_DAMAGES = ['segment-bit-flip', 'segment-cut-file', 'segment-missing'] as const
export type SegmentDamage = (typeof SEGMENT_DAMAGES)[number]

/**
 * Corrupts one file of a directory. Returns a function that reverts a bit flip, for the case that it hit a byte that is
 * not in use. Undefined if there is nothing to corrupt.
 */
export function damageSegment(
  disk: SimulatedDisk,
  directory: string,
  kind: SegmentDamage,
  prng: Prng,
): (() => void) | undefined {
  const names = disk.list(directory).filter((name) => name.endsWith('.seg'))
  if (names.length === 0) return undefined
  const path = `${directory}/${prng.pick(names)}`
  const bytes = disk.read(path)
  if (bytes.length === 0) return undefined
  const file = disk.open(path, { create: false, isDurable: false })
  const at = prng.below(bytes.length)
  if (kind === 'segment-missing') disk.remove(path)
  else if (kind === 'segment-cut-file') file.truncate(at)
  file.sync()
  file.close()
  disk.syncDirectory(directory)
  if (kind !== 'segment-bit-flip') return () => undefined
  disk.overwrite(path, at, Uint8Array.of((bytes[at] ?? 0) ^ (1 << prng.below(8))))
  return () => {
    if (disk.stat(path) !== undefined) disk.overwrite(path, at, bytes.subarray(at, at + 1))
  }
}
