import {
  ClientError,
  connect,
  type Entry,
  METHODS,
  type SimpleClient,
} from '../../../../src/client/index.js'
import { createRandom } from '../../crash/random.js'

const PREFIX = 'mixed/'
const WORKERS = 24
/** What one transaction puts, and one request reads, at most. */
const TOGETHER_KEYS = 100
const TOGETHER_BYTES = 500_000
const LEASE_SECONDS = 86_400
const REFUSED = /too many requests|database space exceeded/

/**
 * Clients that put, read, watch, lease and delete keys of both APIs at full speed, and record what
 * was acknowledged. A key's value is derived from its name, so the record is small.
 */
export class MixedLoad {
  readonly #url: string
  readonly #valueBytes: number
  readonly #together: number
  /** Whether each key exists, for keys whose last change was acknowledged. */
  readonly #known = new Map<string, boolean>()
  readonly #knownV2 = new Set<string>()
  #clients: readonly SimpleClient[] = []
  #next = 0
  #isStopping = false
  #done: Promise<unknown> = Promise.resolve()
  refusedCount = 0
  /** Counts of failures other than rejections, by message. */
  readonly failures = new Map<string, number>()

  constructor(url: string, valueBytes: number) {
    this.#url = url
    this.#valueBytes = valueBytes
    this.#together = Math.min(TOGETHER_KEYS, Math.ceil(TOGETHER_BYTES / valueBytes))
  }

  get keyCount(): number {
    return this.#known.size
  }

  #valueOf(key: string): string {
    return `${key} `.repeat(Math.ceil(this.#valueBytes / key.length)).slice(0, this.#valueBytes)
  }

  start(seed: number): void {
    this.#isStopping = false
    this.failures.clear()
    this.#clients = Array.from({ length: WORKERS }, () => connect({ endpoints: [this.#url] }))
    const run = async (client: SimpleClient, at: number): Promise<void> => {
      const random = createRandom(seed * WORKERS + at)
      while (!this.#isStopping) await this.#step(client, random(100))
    }
    this.#done = Promise.all(this.#clients.map(run))
  }

  /** Fails calls in flight, because a watch would otherwise wait for its member. */
  async stop(): Promise<void> {
    this.#isStopping = true
    await Promise.all(this.#clients.map((client) => client.close()))
    await this.#done
  }

  async #step(client: SimpleClient, die: number): Promise<void> {
    const key = `${PREFIX}${this.#next++}`
    try {
      if (die < 30) await this.#put(client, key)
      else if (die < 75) await this.#putTogether(client, key)
      else if (die < 80) await this.#putLeased(client, key)
      else if (die < 85) await this.#putV2(key)
      else if (die < 90) await this.#delete(client)
      else if (die < 95) await this.#list(client, key.slice(0, -1))
      else await this.#watch(client, key)
    } catch (error) {
      const text = error instanceof ClientError ? error.message : String(error)
      if (REFUSED.test(text)) this.refusedCount += 1
      else this.failures.set(text, (this.failures.get(text) ?? 0) + 1)
    }
  }

  async #put(client: SimpleClient, key: string): Promise<void> {
    await client.put(key, this.#valueOf(key))
    this.#known.set(key, true)
  }

  async #putTogether(client: SimpleClient, first: string): Promise<void> {
    const keys = Array.from({ length: this.#together }, (_, at) => `${first}-${at}`)
    await client.txn({ do: keys.map((put) => ({ put, value: this.#valueOf(put) })) })
    for (const key of keys) this.#known.set(key, true)
  }

  async #putLeased(client: SimpleClient, key: string): Promise<void> {
    const { ID } = await client.rpc.call(METHODS.leaseGrant, { TTL: LEASE_SECONDS })
    await client.put(key, this.#valueOf(key), { lease: ID })
    this.#known.set(key, true)
  }

  async #putV2(key: string): Promise<void> {
    const body = new URLSearchParams({ value: this.#valueOf(key) })
    const answer = await fetch(`${this.#url}/v2/keys/${key}`, { method: 'PUT', body })
    const text = await answer.text()
    if (!answer.ok) throw new Error(text)
    this.#knownV2.add(key)
  }

  /** Deletes the oldest key. */
  async #delete(client: SimpleClient): Promise<void> {
    const [oldest] = this.#known
    if (oldest === undefined) return
    this.#known.delete(oldest[0])
    await client.delete(oldest[0])
    this.#known.set(oldest[0], false)
  }

  #list(client: SimpleClient, from: string): Promise<Entry[]> {
    return client.list({ from, to: `${PREFIX}a` }, { limit: this.#together })
  }

  async #watch(client: SimpleClient, key: string): Promise<void> {
    const changes = client.watch(key)
    try {
      await changes.ready()
      await this.#put(client, key)
      for await (const change of changes) if (change.key === key) break
    } finally {
      changes.cancel()
    }
  }

  /**
   * Acknowledged changes that were lost: keys that are missing, have another value, or reappeared.
   */
  async lost(): Promise<readonly string[]> {
    const client = connect({ endpoints: [this.#url], timeoutMs: 30_000 })
    const wrong: string[] = []
    const left = new Map(this.#known)
    for (let from: string | undefined = PREFIX; from !== undefined; ) {
      const page = await this.#list(client, from)
      for (const { key, value } of page) {
        if (left.get(key) === false) wrong.push(`${key} came back`)
        if (value !== this.#valueOf(key)) wrong.push(`${key} has another value`)
        left.delete(key)
      }
      from = page.length === 0 ? undefined : `${page.at(-1)?.key}\0`
    }
    for (const [key, isThere] of left) if (isThere) wrong.push(`${key} is missing`)
    await client.close()
    const answer = await fetch(`${this.#url}/v2/keys/${PREFIX}`)
    const { node } = (await answer.json()) as { node?: { nodes?: { key: string }[] } }
    const inV2 = new Set(node?.nodes?.map(({ key }) => key.slice(1)))
    for (const key of this.#knownV2) if (!inV2.has(key)) wrong.push(`${key} of v2 is missing`)
    return wrong
  }
}
