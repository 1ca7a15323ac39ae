import type { EtcdClient } from '../../../client/client.js'
import { sleep } from '../../../platform/timers.js'

/** How long the result of a check is used, ms. */
const VALID_MS = 1000
/** How long reads wait for a check, ms. After that, the previous result stays in force. */
const WAIT_MS = 1000

/**
 * Tracks whether the members serve clients without a token, that is, whether authentication is
 * disabled. Only then may the proxy serve reads from its memory: it cannot check permissions.
 */
export class AnonymousAccess {
  readonly #client: Pick<EtcdClient, 'watch'>
  #isAllowed = true
  /** When the current result was known to be true. */
  #checkedMs = Number.NEGATIVE_INFINITY
  #check: Promise<unknown> | undefined

  constructor(client: Pick<EtcdClient, 'watch'>) {
    this.#client = client
  }

  /** Asks a member at most once in VALID_MS. Never rejects. */
  async isAllowed(): Promise<boolean> {
    if (performance.now() - this.#checkedMs >= VALID_MS) {
      this.#check ??= Promise.race([this.#ask(), sleep(WAIT_MS)])
      await this.#check
    }
    return this.#isAllowed
  }

  /** Authentication was enabled through this proxy. */
  onAuthEnabled(): void {
    this.#record(false, performance.now())
  }

  /** Creates a watch, which unlike AuthStatus works with every etcd version and without quorum. */
  async #ask(): Promise<void> {
    const askedMs = performance.now()
    const isAllowed = await this.#canWatch().catch(() => false)
    this.#check = undefined
    this.#record(isAllowed, askedMs)
  }

  async #canWatch(): Promise<boolean> {
    const watch = this.#client.watch({ key: Uint8Array.of(0) })
    try {
      return !(await watch.created()).canceled
    } finally {
      watch.cancel()
    }
  }

  #record(isAllowed: boolean, atMs: number): void {
    if (atMs < this.#checkedMs) return
    this.#isAllowed = isAllowed
    this.#checkedMs = atMs
  }
}
