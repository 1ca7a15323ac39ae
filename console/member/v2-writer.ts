import { type ByteString, fromText } from '../../src/base/bytes/byte-string.js'
import {
  type Calls,
  isLost,
  RepeatingCalls,
  UnknownOutcome,
  untraceableOutcome,
} from './lost-response.js'
import type { V2Keys, V2Node, V2Request } from './v2-keys.js'

/** Another client has changed a node since it was shown. */
export class V2Conflict extends Error {
  override readonly name = 'V2Conflict'
  /** Undefined = the node is gone. */
  readonly now: V2Node | undefined

  constructor(seen: V2Node, now: V2Node | undefined) {
    const kind = (node: V2Node): string => (node.dir === true ? 'directory' : 'key')
    let reason = `another client has changed the ${kind(seen)}`
    if (now === undefined) reason = `the ${kind(seen)} has expired or was deleted`
    else if (now.dir !== seen.dir) reason = `another client has replaced it with a ${kind(now)}`
    super(`Nothing was done, because ${reason}.`)
    this.now = now
  }
}

/**
 * Changes one v2 node, unless another client has changed it since it was seen. A TTL is in seconds,
 * and empty for none. A write that is repeated after `UnknownOutcome` recognizes its first attempt.
 */
export class V2Writer {
  readonly #keys: V2Keys
  readonly #calls: RepeatingCalls
  #isCreationInDoubt = false

  constructor(keys: V2Keys, calls: Calls) {
    this.#keys = keys
    this.#calls = new RepeatingCalls(calls)
  }

  /**
   * Creates a key, or without a value a directory. The request is never repeated, because the v2
   * store has no history that could tell whether the node was created and deleted again.
   */
  async create(
    path: string,
    { value, ttl }: Readonly<{ value?: ByteString; ttl: string }>,
  ): Promise<void> {
    const query = { prevExist: 'false', ...(value === undefined && { dir: 'true' }) }
    const body = { ttl, ...(value !== undefined && { value }) }
    const attempt = async (): Promise<void> => {
      const now = await this.#keys.read(path, { isQuorum: true })
      if (this.#isCreationInDoubt) {
        this.#isCreationInDoubt = false
        if (value === undefined ? now?.dir === true : hasValue(now, value)) return
        throw untraceableOutcome()
      }
      if (now !== undefined) throw new Error('This key already exists.')
      await this.#keys.change({ method: 'PUT', query, body, path }).catch((error: unknown) => {
        this.#isCreationInDoubt = isLost(error)
        throw error
      })
    }
    await this.#calls.repeat(attempt).catch((error: unknown) => {
      throw this.#isCreationInDoubt ? new UnknownOutcome(error) : error
    })
  }

  /** Without a TTL, the key keeps its expiry, to within the second that the API can express. */
  setValue(
    seen: V2Node,
    { value, ttl }: Readonly<{ value: ByteString; ttl: string | undefined }>,
  ): Promise<void> {
    const query = { prevIndex: String(seen.modifiedIndex) }
    return this.#write(
      pathOf(seen),
      async () => {
        const { ttl: left = '' } = await this.#unchanged(seen)
        return { method: 'PUT', query, body: { value, ttl: ttl ?? String(left) } }
      },
      (now) => hasValue(now, value) && now?.modifiedIndex !== seen.modifiedIndex,
    )
  }

  setDirectoryTtl(seen: V2Node, ttl: string): Promise<void> {
    return this.#write(
      pathOf(seen),
      async () => {
        await this.#unchanged(seen)
        return { method: 'PUT', query: { dir: 'true', prevExist: 'true' }, body: { ttl } }
      },
      // Repeating this write is harmless.
      () => false,
    )
  }

  delete(seen: V2Node): Promise<void> {
    const query =
      seen.dir === true
        ? { dir: 'true', recursive: 'true' }
        : { prevIndex: String(seen.modifiedIndex) }
    return this.#write(
      pathOf(seen),
      async () => {
        await this.#unchanged(seen)
        return { method: 'DELETE', query }
      },
      (now) => now?.createdIndex !== seen.createdIndex,
    )
  }

  /** The API has no condition for a directory, so this check is all that protects one. */
  async #unchanged(seen: V2Node): Promise<V2Node> {
    const now = await this.#keys.read(pathOf(seen), { isQuorum: true })
    const index = seen.dir === true ? 'createdIndex' : 'modifiedIndex'
    if (now === undefined || now.dir !== seen.dir || now[index] !== seen[index]) {
      throw new V2Conflict(seen, now)
    }
    return now
  }

  async #write(
    path: string,
    prepare: () => Promise<Omit<V2Request, 'path'>>,
    isApplied: (now: V2Node | undefined) => boolean,
  ): Promise<void> {
    const attempt = async (): Promise<void> => {
      try {
        await this.#keys.change({ ...(await prepare()), path })
      } catch (error) {
        if (isLost(error) || this.#calls.lostCount === 0) throw error
        if (!isApplied(await this.#keys.read(path, { isQuorum: true }))) throw error
      }
    }
    await this.#calls.repeat(attempt).catch((error: unknown) => {
      throw isLost(error) ? new UnknownOutcome(error) : error
    })
  }
}

const pathOf = ({ key = '' }: V2Node): string => key.slice(1)

const hasValue = (node: V2Node | undefined, value: ByteString): boolean =>
  node !== undefined && node.dir !== true && fromText(node.value ?? '') === value
