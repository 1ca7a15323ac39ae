import type { Entry } from '../../wire/raftpb.js'

/** Below this a number has 31 bits at most. */
const SMALL = 2 ** 31
const TWO_TO_THE_35TH = 2 ** 35
const TWO_TO_THE_42ND = 2 ** 42
const TWO_TO_THE_49TH = 2 ** 49

/** Size of a protobuf varint; `value` is an integer in [0, 2^53 - 1]. */
export function varintSize(value: number): number {
  if (value < 0x80) return 1
  if (value < 0x4000) return 2
  if (value < 0x20_0000) return 3
  if (value < 0x1000_0000) return 4
  if (value < TWO_TO_THE_35TH) return 5
  if (value < TWO_TO_THE_42ND) return 6
  return value < TWO_TO_THE_49TH ? 7 : 8
}

/** Exact encoded size of an entry, as counted by the message and apply limits. */
export function entrySize(entry: Entry): number {
  const { data, index, term } = entry
  const dataBytes = data.length
  // Inlined fast path for small numbers: one byte per seven bits.
  const size =
    4 +
    (term < 0x80 ? 1 : varintSize(term)) +
    (index < SMALL ? Math.ceil((32 - Math.clz32(index | 1)) / 7) : varintSize(index))
  if (dataBytes === 0) return size
  return size + 1 + Math.ceil((32 - Math.clz32(dataBytes)) / 7) + dataBytes
}

/** Total encoded size of the entries, without their framing in a message. */
export function entriesSize(entries: readonly Entry[]): number {
  let size = 0
  for (let i = 0; i < entries.length; i++) size += entrySize(entries[i] as Entry)
  return size
}

/** Total payload size, as counted by the uncommitted and in-flight limits. 0 for a no-op entry. */
export function payloadsSize(entries: readonly Entry[]): number {
  let size = 0
  for (let i = 0; i < entries.length; i++) size += (entries[i] as Entry).data.length
  return size
}

/** Number of entries in the array range [from, to) that fit into `bytesMax`, but at least one. */
export function countWithin(
  entries: readonly Entry[],
  range: Readonly<{ from: number; to: number; bytesMax: number }>,
): number {
  const { from, to, bytesMax } = range
  if (bytesMax === Number.POSITIVE_INFINITY || to - from <= 1) return to - from
  let size = 0
  for (let i = from; i < to; i++) {
    size += entrySize(entries[i] as Entry)
    if (size > bytesMax) return i === from ? 1 : i - from
  }
  return to - from
}
