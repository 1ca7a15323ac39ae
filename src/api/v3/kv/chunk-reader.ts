import { threshold } from '../../../base/fault-injection/buggify.js'
import type { RangeChunk, RangeCursor } from '../../../core/mvcc/range/range-cursor.js'
import type { RpcFailure } from '../../../ports/rpc.js'
import { failureOf } from '../method.js'
import type { ResponseMemoryBudget } from './response-memory-budget.js'

/** Maximum size of a chunk, bytes, unless it is a single key-value. */
export const CHUNK_BYTES = 256 * 1024
export const CHUNK_KVS_MAX = 1000
/** A chunk this small is not worth an event-loop iteration of its own. */
const AT_ONCE_MAX = 100

/** Reads the chunks of one response. It shares CPU time and memory fairly with other clients. */
export class ChunkReader {
  readonly cursor: RangeCursor
  readonly #budget: ResponseMemoryBudget
  readonly #client: string

  constructor(cursor: RangeCursor, budget: ResponseMemoryBudget, client: string) {
    this.cursor = cursor
    this.#budget = budget
    this.#client = client
  }

  /** Runs a task in a later event-loop iteration. */
  defer(task: () => void): void {
    this.#budget.sendSlots.loop.soon(task)
  }

  /** `done` is called once, never synchronously. One call at a time. */
  next(done: (chunk: RangeChunk | RpcFailure) => void, kvsMax = CHUNK_KVS_MAX): void {
    const { cursor } = this
    const budget = this.#budget
    const { chunkSlots, scheduler } = budget
    const deliver = (chunk: RangeChunk | RpcFailure): void => {
      const task = (): void => {
        chunkSlots.release()
        done(chunk)
      }
      if ('kvs' in chunk && chunk.kvs.length <= threshold('range/at-once-kvs', AT_ONCE_MAX))
        scheduler.run(task, this.#client)
      else scheduler.add(task, this.#client)
    }
    const onRead: Parameters<RangeCursor['next']>[1] = (chunk) => {
      if ('code' in chunk) deliver(failureOf(chunk.code))
      else {
        budget.reportChurn(chunk.kvs.reduce((sum, kv) => sum + kv.length, 0))
        deliver(chunk)
      }
    }
    chunkSlots.acquire(this.#client, () => {
      if (cursor.isClosed) deliver(failureOf('CANCELED'))
      else
        cursor.next(
          Math.min(kvsMax, threshold('range/chunk-kvs', CHUNK_KVS_MAX)),
          onRead,
          threshold('range/chunk-bytes', CHUNK_BYTES),
        )
    })
  }
}
