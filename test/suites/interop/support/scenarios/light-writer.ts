import { prefixEnd, V3Client } from '../clients/v3-client.js'
import { pause } from '../until.js'

/** Milliseconds between two writes. */
const BETWEEN_MS = 15
const PREFIX = 'light/'

/**
 * Puts unique values through the members round-robin, and records which were acknowledged. A failed
 * write may or may not have been applied; both are fine, because each key is written once.
 */
export class LightWriter {
  readonly #endpoints: readonly string[]
  readonly #timeoutMs: number
  readonly #acknowledged: string[] = []
  /** Writes that were not acknowledged. */
  failedCount = 0
  #isStopping = false
  #done: Promise<void> = Promise.resolve()

  constructor(endpoints: readonly string[], timeoutMs = 2000) {
    this.#endpoints = endpoints
    this.#timeoutMs = timeoutMs
  }

  get acknowledgedCount(): number {
    return this.#acknowledged.length
  }

  start(): void {
    this.#done = this.#run()
  }

  async #run(): Promise<void> {
    const clients = this.#endpoints.map((endpoint) => new V3Client(endpoint))
    try {
      for (let count = 0; !this.#isStopping; count += 1) {
        const key = `${PREFIX}${count}`
        try {
          await clients[count % clients.length]?.put(key, key, this.#timeoutMs)
          this.#acknowledged.push(key)
        } catch {
          this.failedCount += 1
        }
        await pause(BETWEEN_MS)
      }
    } finally {
      for (const client of clients) client.close()
    }
  }

  async stop(): Promise<void> {
    this.#isStopping = true
    await this.#done
  }

  /** Acknowledged keys that a linearizable read through this member does not show. */
  async lostAt(endpoint: string): Promise<readonly string[]> {
    const client = new V3Client(endpoint)
    try {
      const { kvs } = await client.range({ key: PREFIX, range_end: prefixEnd(PREFIX) })
      const present = new Set(kvs.map(({ key }) => key.toString()))
      return this.#acknowledged.filter((key) => !present.has(key))
    } finally {
      client.close()
    }
  }
}
