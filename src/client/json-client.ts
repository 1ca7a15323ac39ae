import { tagOf } from '../base/any-realm.js'
import { failureText } from '../base/failure-text.js'
import { checkOptions, type RequestOptions } from './arguments/options.js'
import { invalid } from './arguments/values.js'
import { transact } from './concurrency/retried-transaction.js'
import type { Decoder, Entry } from './entry.js'
import type { Keys, Text } from './keys.js'
import { type RegisterOptions, Registration } from './lease/registration.js'
import { count, type Listing, type ListOptions, list, type ReadOptions, scan } from './reads.js'
import type { Scope } from './scope.js'
import { Changes, type WatchKeysOptions } from './watch/changes.js'
import { LiveMap } from './watch/live-map.js'
import { deleteKeys, type PutOptions, put } from './writes.js'

/** The objects that `JSON.stringify` writes without losing their contents. */
const JSON_TAGS = new Set(['Object', 'Array', 'String', 'Number', 'Boolean', 'Null'])

/** A replacer that rejects what `JSON.stringify` would drop, or write as `null` or `{}`. */
function rejectLossy(this: unknown, name: string, value: unknown): unknown {
  // An undefined property is an absent one, and reads back as undefined.
  if (value === undefined && name !== '' && !Array.isArray(this)) return value
  const isLossy = typeof value === 'number' ? !Number.isFinite(value) : !JSON_TAGS.has(tagOf(value))
  if (!isLossy) return value
  throw invalid(
    name === '' ? 'json(): the value' : `json(): the property "${name}"`,
    'JSON data',
    value,
  )
}

function rejectKeysOnly(call: string, options: ListOptions): void {
  if (options?.keysOnly) throw new TypeError(`${call}: for keysOnly, use the client without json()`)
}

/**
 * Reads and writes values of one type as JSON. A read throws if a stored value is not JSON or fails
 * validation, and the message names the key.
 */
export class JsonClient<Value> {
  readonly #scope: Scope
  readonly #validate: ((value: unknown) => Value) | undefined
  readonly #decode: Decoder<Value> = (text, key) => {
    const label = `json(): the value of ${JSON.stringify(key)}`
    let parsed: unknown
    try {
      parsed = JSON.parse(text)
    } catch (cause) {
      throw new SyntaxError(`${label} is not valid JSON`, { cause })
    }
    return this.#validated(parsed, label)
  }

  constructor(scope: Scope, validate: ((value: unknown) => Value) | undefined) {
    if (validate !== undefined && typeof validate !== 'function')
      throw invalid(
        'json(): the validator',
        'a function that returns the value or throws',
        validate,
      )
    this.#scope = scope
    this.#validate = validate
  }

  /** The entry of a key, or `undefined`. */
  async get(key: Text, options: ReadOptions = {}): Promise<Entry<Value> | undefined> {
    rejectKeysOnly('get()', options)
    return (await list('get()', this.#scope, key, options, this.#decode)).entries[0]
  }

  /** Entries in the order of their keys. */
  async list(keys: Keys, options: Omit<ListOptions, 'keysOnly'> = {}): Promise<Entry<Value>[]> {
    rejectKeysOnly('list()', options)
    return (await list('list()', this.#scope, keys, options, this.#decode)).entries
  }

  /** The entries of a key or a range, and the revision of the read even if there are none. */
  async listWithRevision(
    keys: Keys,
    options: Omit<ListOptions, 'keysOnly'> = {},
  ): Promise<Listing<Value>> {
    rejectKeysOnly('listWithRevision()', options)
    return list('listWithRevision()', this.#scope, keys, options, this.#decode)
  }

  /** Like `list`, but paginated. All pages use one revision. */
  scan(
    keys: Keys,
    options: Omit<ListOptions, 'keysOnly'> = {},
  ): AsyncGenerator<Entry<Value>, void, void> {
    rejectKeysOnly('scan()', options)
    return scan(this.#scope, keys, options, this.#decode)
  }

  /** Counts keys without transferring them. */
  count(keys: Keys, options: ReadOptions = {}): Promise<number> {
    return count(this.#scope, keys, options)
  }

  /** Stores a value, and returns the revision of the write. */
  async put(key: Text, value: Value, options: PutOptions = {}): Promise<number> {
    return put(this.#scope, key, this.#encode(value), options)
  }

  /**
   * Replaces a value atomically with the result of `change`, and returns that result. `change` runs
   * again after a conflict, and receives `undefined` for a missing key. The key keeps its lease.
   */
  async update(
    key: Text,
    change: (value: Value | undefined) => Promise<Value> | Value,
    options: RequestOptions = {},
  ): Promise<Value> {
    if (typeof change !== 'function')
      throw invalid('update(): the second argument', 'a function', change)
    checkOptions('update()', options, ['signal', 'timeoutMs'])
    const { signal, timeoutMs } = options
    return transact(
      this.#scope,
      async (store) => {
        const entry = await store.entry(key)
        const value = await change(entry && this.#decode(entry.value, entry.key))
        store.put(key, this.#encode(value), { lease: entry?.lease ?? 0n })
        return value
      },
      { signal, timeoutMs },
    )
  }

  /** Puts a key with a lease, keeps it alive, and puts it again if it expires or is deleted. */
  async register(key: Text, value: Value, options: RegisterOptions = {}): Promise<Registration> {
    return Registration.open(this.#scope, key, this.#encode(value), options)
  }

  /** Deletes keys, and returns their number. */
  delete(keys: Keys, options: RequestOptions = {}): Promise<number> {
    return deleteKeys(this.#scope, keys, options)
  }

  /** Watches keys, and parses the value of each change. */
  watch(keys: Keys, options: WatchKeysOptions = {}): Changes<Value> {
    return new Changes(this.#scope, keys, options, this.#decode)
  }

  /** Loads the keys into a map that follows their changes. The option `signal` closes the map. */
  liveMap(keys: Keys, options: RequestOptions = {}): Promise<LiveMap<Value>> {
    return LiveMap.open(this.#scope, keys, options, this.#decode)
  }

  #encode(value: Value): string {
    const text = JSON.stringify(value, rejectLossy)
    // The validator sees what a reader will see, so that an unreadable value is never stored.
    if (this.#validate !== undefined) this.#validated(JSON.parse(text), 'json(): the new value')
    return text
  }

  #validated(parsed: unknown, label: string): Value {
    if (this.#validate === undefined) return parsed as Value
    let value: Value
    try {
      value = this.#validate(parsed)
    } catch (cause) {
      throw new TypeError(`${label} is invalid: ${failureText(cause)}`, { cause })
    }
    const isVerdict = typeof value === 'boolean' && typeof parsed !== 'boolean'
    if (value === undefined || isVerdict || tagOf(value) === 'Promise')
      throw invalid('json(): the result of the validator', 'the value', value)
    return value
  }
}
