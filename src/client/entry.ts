import { isUtf8 } from 'node:buffer'
import { ownedBytes } from '../base/bytes/owned-bytes.js'
import type { KeyValue } from '../wire/mvccpb.js'
import { textOf } from './keys.js'
import type { Namespace } from './namespace.js'

/** Converts the text of a value. `key` is for error messages. */
export type Decoder<Value> = (text: string, key: string) => Value

/** The decoder of plain text values. */
export const AS_TEXT: Decoder<string> = (text) => text

const base64Of = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64')

/** An entry as `JSON.stringify` writes it. */
export interface EntryJson<Value = string> {
  readonly key: string
  readonly value: Value
  /** The exact key, only if it is not valid UTF-8. */
  readonly keyBase64?: string
  /** The exact value, only if it is not valid UTF-8. */
  readonly valueBase64?: string
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  /** The lease ID as a decimal string; `'0'` = none. */
  readonly lease: string
}

/** A key with its value and metadata. Spread syntax and `structuredClone` copy all fields. */
export class Entry<Value = string> {
  /** The key, decoded as UTF-8. */
  readonly key: string
  /** The value, decoded as UTF-8. A JsonClient also parses it. */
  readonly value: Value
  readonly keyBytes: Uint8Array
  readonly valueBytes: Uint8Array
  /** The revision that created the key. */
  readonly createRevision: number
  /** The revision of the last write. */
  readonly modRevision: number
  /** The number of writes since the key was created. */
  readonly version: number
  /** The lease that the key is attached to; 0n = none. */
  readonly lease: bigint

  constructor(kv: KeyValue, namespace: Namespace, decode: Decoder<Value>) {
    // A view would keep the whole response in memory, and `structuredClone` would copy it.
    this.keyBytes = ownedBytes(namespace.relative(kv.key))
    this.valueBytes = ownedBytes(kv.value)
    this.key = textOf(namespace.relative(kv.key))
    this.value = decode(textOf(kv.value), this.key)
    this.createRevision = kv.createRevision
    this.modRevision = kv.modRevision
    this.version = kv.version
    this.lease = kv.lease
  }

  /** The entry as plain JSON data, without byte arrays and bigints. */
  toJSON(): EntryJson<Value> {
    const { key, value, keyBytes, valueBytes, createRevision, modRevision, version } = this
    return {
      key,
      value,
      ...(isUtf8(keyBytes) ? {} : { keyBase64: base64Of(keyBytes) }),
      ...(isUtf8(valueBytes) ? {} : { valueBase64: base64Of(valueBytes) }),
      createRevision,
      modRevision,
      version,
      lease: String(this.lease),
    }
  }

  /** Makes `console.log` omit the byte arrays. */
  [Symbol.for('nodejs.util.inspect.custom')](): object {
    return { ...this.toJSON(), lease: this.lease }
  }
}

/** An entry with a text value. */
export const entryOf = (kv: KeyValue, namespace: Namespace): Entry =>
  new Entry(kv, namespace, AS_TEXT)
