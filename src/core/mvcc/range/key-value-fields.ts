/** Key-values as a repeated field of a response: each one after its tag and length. */
import { acquirePart, bytesOf, type Part, releaseParts } from '../../../base/bytes/buffer-pool.js'
import { invariant } from '../../../base/invariant.js'
import type { StoreState } from '../store-state.js'

/** The protobuf wire type of a message. */
const LENGTH_DELIMITED = 2

/** The size of a key-value of `length` bytes in a response, including its tag and length. */
export function framedBytes(length: number): number {
  let bytes = 2 + length
  for (let left = length >>> 7; left > 0; left >>>= 7) bytes++
  return bytes
}

/** Writes the tag and the length of a message field; returns the position after them. */
export function writeFrame(into: Uint8Array, start: number, field: number, length: number): number {
  let at = start
  into[at++] = field * 8 + LENGTH_DELIMITED
  let rest = length
  for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) into[at++] = (rest & 0x7f) | 0x80
  into[at++] = rest
  return at
}

/** The size of the rows of some links, with their tags and lengths. Needs only the key index. */
export function measureFields({ index }: StoreState, links: readonly number[]): number {
  let bytes = 0
  for (const link of links) bytes += framedBytes(index.chains.rowBytes(link))
  return bytes
}

/**
 * Reads the rows of some links straight to their positions in one part, as field number `field`.
 * `done` gets the part once all of it is overwritten, or nothing if a row is absent. It may be
 * called synchronously.
 */
export function readFields(
  state: StoreState,
  links: readonly number[],
  field: number,
  done: (part: Part | undefined) => void,
): void {
  const { rows } = state
  const { chains } = state.index
  const part = acquirePart(measureFields(state, links))
  const into = bytesOf(part)
  const unread: number[] = []
  /** The start and the end of each unread row in `into`. */
  const gaps: number[] = []
  let at = 0
  for (const link of links) {
    const length = chains.rowBytes(link)
    at = writeFrame(into, at, field, length)
    if (rows.tryReadRow?.(chains.main(link), chains.sub(link), into, at, length) !== true) {
      unread.push(link)
      gaps.push(at, at + length)
    }
    at += length
  }
  if (unread.length === 0) {
    done(part)
    return
  }
  const { mains, subs } = chains.revisionsOf(unread)
  rows.getRows(mains, subs, (values) => {
    if (values.includes(undefined)) {
      releaseParts([part])
      done(undefined)
      return
    }
    fillGaps(bytesOf(part), gaps, values as readonly Uint8Array[])
    done(part)
  })
}

function fillGaps(into: Uint8Array, gaps: readonly number[], values: readonly Uint8Array[]): void {
  let next = 0
  for (const value of values) {
    const start = gaps[next++] as number
    invariant(start + value.length === gaps[next++], 'the key index has the size of a row')
    into.set(value, start)
  }
}
