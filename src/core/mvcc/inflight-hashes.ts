import { hashRows, type KeyValueHash } from './hash-kv.js'
import type { StoreState } from './store-state.js'

type Done = (hash: KeyValueHash) => void

/**
 * Deduplicates concurrent HashKV requests. The hash of a revision never changes, so a request for
 * one that is being computed waits for that result.
 */
export class InflightHashes {
  readonly #state: StoreState
  /** Waiting callbacks, by revision and compacted revision. */
  readonly #waiting = new Map<string, Done[]>()

  constructor(state: StoreState) {
    this.#state = state
  }

  request(bounds: Readonly<{ revision: number; compactRevision: number }>, done: Done): void {
    const name = `${bounds.revision} ${bounds.compactRevision}`
    const others = this.#waiting.get(name)
    if (others !== undefined) {
      others.push(done)
      return
    }
    const waiting = [done]
    this.#waiting.set(name, waiting)
    hashRows(this.#state, bounds, (hash) => {
      this.#waiting.delete(name)
      for (const each of waiting) each(hash)
    })
  }
}
