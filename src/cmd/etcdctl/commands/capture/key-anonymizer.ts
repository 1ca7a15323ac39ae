import { createHash, randomBytes } from 'node:crypto'
import { prefixEnd } from '../../../../base/prefix-end.js'

const SECRET_BYTES = 32
/** Maximum number of cached key prefixes. The cache saves most of the hashing. */
const NODES_MAX = 500_000
const LETTERS = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789'
const SLASH = 0x2f

interface Node {
  readonly state: Buffer
  readonly letter: number
  readonly next: Map<number, Node>
}

/**
 * Replaces each key with pseudorandom letters of the same length. Shared prefixes stay shared, so a
 * prefix range still selects the same keys. Slashes and zero bytes are kept. The secret is random
 * for each capture and is not stored, so keys cannot be looked up later.
 */
export class KeyAnonymizer {
  #root: Node
  #nodeCount = 0

  constructor(secret: Uint8Array = randomBytes(SECRET_BYTES)) {
    this.#root = { state: Buffer.from(secret), letter: 0, next: new Map() }
  }

  anonymize(key: Uint8Array): Uint8Array {
    let node = this.#root
    return key.map((byte) => {
      node = node.next.get(byte) ?? this.#grow(node, byte)
      return node.letter
    })
  }

  /** Anonymizes a range end. The end of a prefix maps to the end of the anonymized prefix. */
  anonymizeEnd(end: Uint8Array): Uint8Array {
    const last = end.at(-1) ?? 0
    // Zero bytes are kept, so an empty end, `\0` (unbounded) and `key\0` keep their meanings.
    if (last === 0) return this.anonymize(end)
    return prefixEnd(this.anonymize(end.with(-1, last - 1)))
  }

  #grow(node: Node, byte: number): Node {
    const state = createHash('sha256').update(node.state).update(Uint8Array.of(byte)).digest()
    const letter = LETTERS.charCodeAt((state[0] ?? 0) % LETTERS.length)
    const isKept = byte === SLASH || byte === 0
    const grown: Node = { state, letter: isKept ? byte : letter, next: new Map() }
    if (this.#nodeCount >= NODES_MAX) {
      this.#root = { ...this.#root, next: new Map() }
      this.#nodeCount = 0
    }
    this.#nodeCount += 1
    node.next.set(byte, grown)
    return grown
  }
}
