/**
 * A key record is a key outside the JavaScript heap: its length in one 32-bit word, then its bytes,
 * padded with zeros to whole words. A record is addressed by a view and the offset of its length.
 */
import { latin1FromRange } from '../bytes/latin1.js'

export const WORD_BYTES = 4

/** From this length on, a native call copies a key faster than a loop. */
const NATIVE_COPY_BYTES_MIN = 128

/** The address of a record. */
export type KeyRecord = Readonly<{ view: DataView; offset: number }>

/** Size of the record of a key with this length. */
export const recordBytes = (length: number): number => WORD_BYTES + ((length + 3) & ~3)

export const keyLength = (view: DataView, at: number): number => view.getInt32(at, true)

/** A view of the key's bytes. */
export const keyBytes = (view: DataView, at: number): Uint8Array =>
  new Uint8Array(view.buffer, at + WORD_BYTES, keyLength(view, at))

/** The key as a new latin1 string. */
export const keyString = (view: DataView, at: number): string =>
  latin1FromRange(view.buffer, at + WORD_BYTES, at + WORD_BYTES + keyLength(view, at))

/** Copies the key to `start` of `target`, and returns its end. It may overwrite 3 more bytes. */
export function copyKey(view: DataView, offset: number, target: Uint8Array, start: number): number {
  const end = start + keyLength(view, offset)
  if (end - start >= NATIVE_COPY_BYTES_MIN) target.set(keyBytes(view, offset), start)
  else {
    for (let at = start; at < end; at += WORD_BYTES) {
      const word = view.getInt32(offset + WORD_BYTES + at - start, true)
      target[at] = word
      target[at + 1] = word >> 8
      target[at + 2] = word >> 16
      target[at + 3] = word >> 24
    }
  }
  return end
}

/** Compares two keys in unsigned bytewise order. The result is negative if the first is lower. */
export function compareRecords(
  one: DataView,
  oneAt: number,
  other: DataView,
  otherAt: number,
): number {
  const length = keyLength(one, oneAt)
  const otherLength = keyLength(other, otherAt)
  const end = WORD_BYTES + Math.min(length, otherLength)
  // Big-endian words have the order of their bytes, and padding is below every other byte.
  for (let at = WORD_BYTES; at < end; at += WORD_BYTES) {
    const word = one.getUint32(oneAt + at)
    const otherWord = other.getUint32(otherAt + at)
    if (word !== otherWord) return word < otherWord ? -1 : 1
  }
  return length - otherLength
}

/** Writes the record of a latin1 string. */
export function writeRecord(key: string, view: DataView, start: number): void {
  const { length } = key
  view.setInt32(start, length, true)
  let at = 0
  for (; at + WORD_BYTES <= length; at += WORD_BYTES) {
    const word =
      key.charCodeAt(at) |
      (key.charCodeAt(at + 1) << 8) |
      (key.charCodeAt(at + 2) << 16) |
      (key.charCodeAt(at + 3) << 24)
    view.setInt32(start + WORD_BYTES + at, word, true)
  }
  if (at === length) return
  let last = 0
  for (let rest = at; rest < length; rest++) last |= key.charCodeAt(rest) << (8 * (rest - at))
  view.setInt32(start + WORD_BYTES + at, last, true)
}

const PROBE_BYTES_MIN = 1024

/** A reusable buffer for a key that is searched for. It keeps the size of its longest key. */
export class KeyProbe {
  #view: DataView

  constructor(bytes = PROBE_BYTES_MIN) {
    this.#view = new DataView(new ArrayBuffer(bytes))
  }

  /** Returns a view with the key's record at offset 0, which is valid until the next call. */
  load(key: string): DataView {
    const bytes = recordBytes(key.length)
    if (bytes > this.#view.byteLength) this.#view = new DataView(new ArrayBuffer(bytes))
    writeRecord(key, this.#view, 0)
    return this.#view
  }
}
