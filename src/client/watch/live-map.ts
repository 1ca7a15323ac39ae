import { isUtf8 } from 'node:buffer'
import { failureText } from '../../base/failure-text.js'
import type { Event, KeyValue } from '../../wire/mvccpb.js'
import { type RequestOptions, requestOptions, warn, warnOnce } from '../arguments/options.js'
import { toBounds } from '../arguments/selectors.js'
import { ClientError } from '../client-error.js'
import { anySignal, CANCELLED } from '../deadline.js'
import type { Decoder } from '../entry.js'
import { type Keys, textOf } from '../keys.js'
import type { Namespace } from '../namespace.js'
import type { Scope } from '../scope.js'
import { followRange } from './follow-range.js'
import type { Watch } from './watch.js'

/** The difference in one key between two states of a LiveMap. */
export interface MapChange<Value = string> {
  readonly type: 'put' | 'delete'
  readonly key: string
  /** Undefined when the key was deleted. */
  readonly value: Value | undefined
  /** Undefined when the key is new. */
  readonly previous: Value | undefined
}

/** A loop over `changes()`. */
interface Reader<Value> {
  /**
   * For each key that has changed, the value that the loop saw last. It has at most the keys of the
   * old and the current contents.
   */
  readonly seen: Map<
    string,
    { readonly text?: string | undefined; readonly value?: Value | undefined }
  >
  wake?: () => void
}

/**
 * A read-only copy of a key range that follows the cluster. It never contains part of a
 * transaction, and keeps its contents during an outage. The keys are in no particular order.
 */
export class LiveMap<Value = string> implements Iterable<[string, Value]> {
  readonly #namespace: Namespace
  readonly #decode: Decoder<Value>
  readonly #values = new Map<string, Value>()
  /**
   * The values as they are stored in the cluster. Changes are detected by comparing them, because
   * revisions cannot be compared across a restore.
   */
  readonly #texts = new Map<string, string>()
  readonly #invalid = new Map<string, string>()
  readonly #readers = new Set<Reader<Value>>()
  readonly #closing = new AbortController()
  #watch: Watch | undefined
  #revision = 0
  #failure: unknown

  private constructor(namespace: Namespace, decode: Decoder<Value>) {
    this.#namespace = namespace
    this.#decode = decode
  }

  /** Resolves once the keys are loaded. Rejects if that times out or is not permitted. */
  static open<Value>(
    scope: Scope,
    keys: Keys,
    options: RequestOptions,
    decode: Decoder<Value>,
  ): Promise<LiveMap<Value>> {
    return new Promise((resolve, reject) => {
      const bounds = toBounds(keys, 'liveMap()', scope.namespace)
      const { signal, timeoutMs } = {
        ...scope.callOptions,
        ...requestOptions('liveMap()', options, {}),
      }
      const map = new LiveMap(scope.namespace, decode)
      const end = (failure?: unknown): void => {
        // Warn, because a program that only reads the map would not notice the failure.
        if (failure !== undefined && map.#watch !== undefined)
          warn(`liveMap() no longer follows "${textOf(bounds.key)}": ${failureText(failure)}`)
        map.#failure = failure
        map.close()
        reject(failure ?? new ClientError(CANCELLED))
      }
      followRange({
        client: scope.client,
        bounds,
        timeoutMs,
        signal: anySignal(signal, scope.closing, map.#closing.signal),
        onListed: (kvs, revision, watch) => {
          map.#replace(kvs, revision)
          map.#watch = watch
          resolve(map)
        },
        onEvents: (events) => map.#apply(events),
        onRetry: (error) => {
          if (map.#watch === undefined && !['COMPACTED', 'STORE_RESET'].includes(error.code))
            end(error)
        },
      }).then(end, end)
    })
  }

  /**
   * Whether the map is receiving changes from a member that has a leader. It is false from the
   * detection of a fault until the keys have been listed again, and after the map has closed.
   */
  get isCurrent(): boolean {
    return this.#watch?.isEstablished === true
  }

  /** The revision of the contents. It can decrease after a restore. */
  get revision(): number {
    return this.#revision
  }

  /**
   * The keys whose stored value is rejected, each with the reason: invalid JSON, a failed
   * validation, or a key that is not UTF-8. The map keeps the last valid value of such a key.
   */
  get invalid(): ReadonlyMap<string, string> {
    return this.#invalid
  }

  /** The number of keys. */
  get size(): number {
    return this.#values.size
  }

  /** The value of a key, or `undefined`. */
  get(key: string): Value | undefined {
    return this.#values.get(key)
  }

  /** Whether the key exists. */
  has(key: string): boolean {
    return this.#values.has(key)
  }

  /** Iterates over the keys. */
  keys(): IterableIterator<string> {
    return this.#values.keys()
  }

  /** Iterates over the values. */
  values(): IterableIterator<Value> {
    return this.#values.values()
  }

  /** Iterates over the pairs of key and value. */
  entries(): IterableIterator<[string, Value]> {
    return this.#values.entries()
  }

  /** The same as `entries()`. */
  [Symbol.iterator](): IterableIterator<[string, Value]> {
    return this.entries()
  }

  /**
   * Yields the current contents as puts, even if there are none, and then the differences from the
   * previous result. A result may combine several revisions. The loop ends when the map closes, and
   * throws after a permanent failure, such as a revoked permission.
   */
  async *changes(): AsyncGenerator<MapChange<Value>[], void, void> {
    const reader: Reader<Value> = { seen: new Map([...this.keys()].map((key) => [key, {}])) }
    this.#readers.add(reader)
    try {
      for (let isFirst = true; !this.#closing.signal.aborted; isFirst = false) {
        if (isFirst || reader.seen.size > 0) yield this.#takeChanges(reader)
        else
          await new Promise<void>((resolve) => {
            reader.wake = resolve
          })
      }
      if (this.#failure !== undefined) throw this.#failure
    } finally {
      this.#readers.delete(reader)
    }
  }

  /** Stops following the cluster. The contents remain readable. */
  close(): void {
    this.#closing.abort()
    for (const { wake } of this.#readers) wake?.()
  }

  /** Closes the map at the end of an `await using` scope. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }

  /** The contents as an object, for `JSON.stringify`. */
  toJSON(): Record<string, Value> {
    return Object.fromEntries(this)
  }

  /** Makes `console.log` show the contents. */
  [Symbol.for('nodejs.util.inspect.custom')](): object {
    return new Map(this)
  }

  #takeChanges({ seen }: Reader<Value>): MapChange<Value>[] {
    const changes = [...seen].map(
      ([key, { value: previous }]): MapChange<Value> => ({
        type: this.has(key) ? 'put' : 'delete',
        key,
        value: this.get(key),
        previous,
      }),
    )
    seen.clear()
    return changes
  }

  #replace(kvs: readonly KeyValue[], revision: number): void {
    this.#invalid.clear()
    const listed = new Set(kvs.map((kv) => this.#store('PUT', kv)))
    for (const key of this.keys()) if (!listed.has(key)) this.#set(key, undefined)
    this.#revision = revision
  }

  #apply(events: readonly Event[]): void {
    for (const { type, kv } of events) {
      if (kv === undefined) continue
      this.#store(type, kv)
      this.#revision = kv.modRevision
    }
  }

  /** Returns the key. One invalid value must not stop the updates of the other keys. */
  #store(type: Event['type'], kv: KeyValue): string {
    const keyBytes = this.#namespace.relative(kv.key)
    const key = textOf(keyBytes)
    this.#invalid.delete(key)
    try {
      if (isUtf8(keyBytes)) this.#set(key, type === 'PUT' ? textOf(kv.value) : undefined)
      else if (type === 'PUT')
        throw new TypeError(`the key ${JSON.stringify(key)} is not valid UTF-8`)
    } catch (error) {
      this.#invalid.set(key, failureText(error))
      warnOnce(`liveMap() ignores a value: ${failureText(error)}`)
    }
    return key
  }

  #set(key: string, text: string | undefined): void {
    const before = { text: this.#texts.get(key), value: this.get(key) }
    if (text === before.text) return
    if (text === undefined) {
      this.#values.delete(key)
      this.#texts.delete(key)
    } else {
      this.#values.set(key, this.#decode(text, key))
      this.#texts.set(key, text)
    }
    for (const { seen, wake } of this.#readers) {
      if (!seen.has(key)) seen.set(key, before)
      else if (seen.get(key)?.text === text) seen.delete(key)
      wake?.()
    }
  }
}
