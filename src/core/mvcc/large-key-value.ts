import { joinBytes } from '../../base/bytes/join-bytes.js'
import { fillsBuffer } from '../../base/bytes/owned-bytes.js'
import { SLAB_ITEM_BYTES_MAX } from '../../base/bytes/slab.js'
import { threshold } from '../../base/fault-injection/buggify.js'
import { KeyValue } from '../../wire/mvccpb.js'
import { SlabWriter } from '../../wire/slab-writer.js'
import { FIELDS_BYTES_MAX, VALUE_TAG } from './stored-key-value.js'

const framing = new SlabWriter()

/** Whether a value is too large for a slab, and a reference retains at most twice its size. */
export function isWorthReferencing(value: Uint8Array): boolean {
  const isLarge = value.length > SLAB_ITEM_BYTES_MAX && fillsBuffer(value.length, value.buffer)
  return value.length > threshold('txn/referenced-bytes', isLarge ? 0 : Number.POSITIVE_INFINITY)
}

/**
 * An encoded KeyValue that refers to its value, which stays in the Raft log entry. The segment
 * writer and the watchers take the parts; any other reader causes one copy.
 */
export class LargeKeyValue {
  /** Everything before the value's bytes, the value, and the lease if there is one. */
  readonly parts: readonly Uint8Array[]
  /** The encoding without the `value` field. */
  readonly metadata: Uint8Array
  /** Size of the encoding. */
  readonly length: number
  #bytes: Uint8Array | undefined

  /** The value must not be empty, and must never change. */
  constructor({ value, lease, ...leading }: KeyValue) {
    const bytesMax = leading.key.length + FIELDS_BYTES_MAX
    const writer = framing.begin(bytesMax)
    KeyValue.write(leading, writer)
    writer.byte(VALUE_TAG)
    writer.uint32(value.length)
    const before = framing.end()
    KeyValue.write({ lease }, framing.begin(FIELDS_BYTES_MAX))
    const after = framing.end()
    KeyValue.write({ ...leading, lease }, framing.begin(bytesMax))
    this.metadata = framing.end()
    this.parts = after.length === 0 ? [before, value] : [before, value, after]
    this.length = before.length + value.length + after.length
  }

  /** The whole encoding. The first call copies the value. */
  get bytes(): Uint8Array {
    this.#bytes ??= joinBytes(this.parts)
    return this.#bytes
  }
}
