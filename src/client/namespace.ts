import { prefixEnd } from '../base/prefix-end.js'
import { type Bounds, boundsOf, type Keys } from './keys.js'

/** The keys of held locks, which already include their namespace. */
const absoluteKeys = new WeakSet<Uint8Array>()

/** Exempts this array from prefixing, so that `lock.held` fences writes in every namespace. */
export function markAbsolute(key: Uint8Array): void {
  absoluteKeys.add(key)
}

/** As a range end, a single zero byte means no upper bound. */
const isUnbounded = (end: Uint8Array): boolean => end.length === 1 && end[0] === 0

/** A key prefix that is added to requests and removed from results. */
export class Namespace {
  /** The whole key space. */
  static readonly ROOT = new Namespace(new Uint8Array(0))
  readonly #prefix: Uint8Array

  private constructor(prefix: Uint8Array) {
    this.#prefix = prefix
  }

  /** The namespace of a further prefix inside this one. */
  nested(prefix: Uint8Array): Namespace {
    return new Namespace(this.name(prefix))
  }

  /** The full name of a lock or an election. */
  name(name: Uint8Array): Uint8Array {
    return Buffer.concat([this.#prefix, name])
  }

  /** The full key. An empty key stays empty, so that the server rejects it in any namespace. */
  key(key: Uint8Array): Uint8Array {
    const isUnchanged = this.#prefix.length === 0 || key.length === 0 || absoluteKeys.has(key)
    return isUnchanged ? key : this.name(key)
  }

  /** The full range of a selector. It never reaches beyond the namespace. */
  bounds(keys: Keys): Bounds {
    const bounds = boundsOf(keys)
    if (this.#prefix.length === 0) return bounds
    const { key, rangeEnd } = bounds
    if (rangeEnd.length === 0) return { key: this.key(key), rangeEnd }
    const end = isUnbounded(rangeEnd) ? prefixEnd(this.#prefix) : this.name(rangeEnd)
    return { key: this.name(key), rangeEnd: end }
  }

  /** A full key without the prefix. The key of a lock of another namespace is returned whole. */
  relative(key: Uint8Array): Uint8Array {
    const { length } = this.#prefix
    if (length === 0 || Buffer.compare(key.subarray(0, length), this.#prefix) !== 0) return key
    return key.subarray(length)
  }
}
