/** Draws the random requests of the fault test. */
import type { History } from '../checks/history.js'
import type { Put, Read, Request } from '../checks/model.js'
import { pick, type Random } from '../random.js'
import { PADDING_BYTES_MAX } from './values.js'

/** All keys of the test have this prefix, so a watcher of the prefix sees every revision. */
export const PREFIX = 'k/'
/** Groups of keys that are written in bulk. Most of their rows survive many compactions. */
const GROUPS = 20
const KEYS_PER_GROUP = 100
/** Keys on which clients conflict. */
const HOT_KEYS = 6
/** Only these keys have large values, which bounds the size of the store. */
const LARGE_KEYS = 6

/** The weight of each kind of request, in addition to the mix that all workloads have. */
export const WORKLOADS = {
  small: { large: 0.1, bulk: 0.3, lists: 1 },
  large: { large: 2, bulk: 0.3, lists: 1 },
  bulk: { large: 0, bulk: 25, lists: 2 },
  lists: { large: 0.1, bulk: 2, lists: 15 },
} as const
export type WorkloadName = keyof typeof WORKLOADS

export class Requests {
  readonly #random: Random
  readonly #history: History
  #written = 0

  constructor(random: Random, history: History) {
    this.#random = random
    this.#history = history
  }

  /** A put of a value that no other request has. */
  put(key: string, paddingBytes = 0): Request & Put {
    this.#written += 1
    return { kind: 'put', key, value: `v${this.#written}`, paddingBytes }
  }

  draw(workload: WorkloadName): Request {
    const random = this.#random
    const { large, bulk, lists } = WORKLOADS[workload]
    const choices: readonly (readonly [weight: number, draw: () => Request])[] = [
      [8, () => this.put(this.#hotKey(), random(pick(random, [10, 10, 300, 20_000])))],
      [2, () => this.put(`${this.#group()}${random(KEYS_PER_GROUP)}`, random(2000))],
      [2, () => ({ kind: 'delete', key: this.#hotKey() })],
      [4, () => this.#compareAndSwap()],
      [10, () => this.read(this.#hotKey())],
      [large, () => this.#largePut()],
      [large, () => this.read(`${PREFIX}large/${random(LARGE_KEYS)}`)],
      [bulk, () => this.#bulkPut()],
      [bulk / 6, () => ({ kind: 'delete', key: this.#group() })],
      [lists, () => this.read(this.#group())],
      [lists / 10, () => this.read(`${PREFIX}group/`)],
    ]
    let left = (choices.reduce((sum, [weight]) => sum + weight, 0) * random(1e6)) / 1e6
    for (const [weight, draw] of choices) {
      left -= weight
      if (left < 0) return draw()
    }
    return this.read(this.#hotKey())
  }

  /** A linearizable or serializable read, of the present or of an earlier revision. */
  read(key: string): Read {
    const random = this.#random
    const { oldest, acknowledged, compactionRequested } = this.#history
    const read = { kind: 'read', key, serializable: random(4) === 0 } as const
    const options = pick(random, [{}, {}, {}, { countOnly: true }, { limit: 1 + random(150) }])
    if (random(3) > 0) return { ...read, ...options }
    // The revisions next to the compaction are the most likely to be wrong.
    const first = Math.min(acknowledged, Math.max(oldest, compactionRequested - 1))
    const revision =
      first + random(pick(random, [Math.min(3, acknowledged - first), acknowledged - first]) + 1)
    return { ...read, ...options, revision, isStreamed: random(3) === 0 }
  }

  #hotKey(): string {
    return `${PREFIX}hot/${this.#random(HOT_KEYS)}`
  }

  #group(): string {
    const random = this.#random
    return `${PREFIX}group/${random(pick(random, [1, 3, GROUPS]))}/`
  }

  #largePut(): Request {
    const random = this.#random
    const bytes = pick(random, [PADDING_BYTES_MAX, random(PADDING_BYTES_MAX), random(200_000)])
    return this.put(`${PREFIX}large/${random(LARGE_KEYS)}`, bytes)
  }

  #bulkPut(): Request {
    const group = this.#group()
    const length = KEYS_PER_GROUP - this.#random(KEYS_PER_GROUP / 2)
    const puts = Array.from({ length }, (_, at) => this.put(`${group}${at}`, this.#random(100)))
    return { kind: 'txn', puts }
  }

  /** The guard expects that the key is absent, or was written by one of the last revisions. */
  #compareAndSwap(): Request {
    const random = this.#random
    const recent = Math.max(0, this.#history.acknowledged - random(3))
    const guard = { key: this.#hotKey(), modRevision: pick(random, [0, recent, recent]) }
    const keys = new Set([guard.key, this.#hotKey()])
    return { kind: 'txn', guard, puts: [...keys].map((key) => this.put(key)) }
  }
}
