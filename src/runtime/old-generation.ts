import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8'

const MEBIBYTE = 1024 ** 2
/** The young generation is two semi-spaces, and as much as one of them for large objects. */
const SEMI_SPACES = 3
/** When V8 sizes both generations itself, the young one gets less than this share of the heap. */
const YOUNG_SHARE_MAX = 0.1

/**
 * The size of V8's old generation at which the process aborts, bytes. V8 reports only the limit of
 * both generations together, although the young one cannot hold long-lived data.
 */
export function oldGenerationBytesMax(
  heapBytesMax: number = getHeapStatistics().heap_size_limit,
  options: string = [process.env.NODE_OPTIONS, ...process.execArgv].join(' '),
): number {
  const flagBytes = (name: string): number => {
    const matches = options.replaceAll('_', '-').matchAll(new RegExp(`-${name}="?(\\d+)`, 'g'))
    return Number([...matches].at(-1)?.[1] ?? 0) * MEBIBYTE
  }
  const oldBytes = flagBytes('max-old-space-size')
  if (oldBytes > 0 && oldBytes < heapBytesMax) return oldBytes
  const youngBytes = SEMI_SPACES * flagBytes('max-semi-space-size')
  return Math.floor(heapBytesMax - (youngBytes || heapBytesMax * YOUNG_SHARE_MAX))
}

const charges = new Set<() => number>()

/**
 * Counts long-lived memory outside the heap as a part of this thread's old generation, so that the
 * heap limit bounds it. Returns a function that ends the charge.
 */
export function chargeToOldGeneration(bytesNow: () => number): () => void {
  charges.add(bytesNow)
  return () => void charges.delete(bytesNow)
}

/** The size of the objects in the old generation, including garbage, and of its charges, bytes. */
export function oldGenerationBytes(): number {
  let bytes = 0
  for (const bytesNow of charges) bytes += bytesNow()
  for (const { space_name: name, space_used_size: usedBytes } of getHeapSpaceStatistics())
    if (!name.startsWith('new_')) bytes += usedBytes
  return bytes
}
