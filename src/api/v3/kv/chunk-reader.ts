import { POOLED_PAYLOAD_BYTES, POOLED_SPARE_BYTES } from '../../../base/bytes/buffer-pool.js'
import { threshold } from '../../../base/fault-injection/buggify.js'
import { invariant } from '../../../base/invariant.js'
import { framedBytes } from '../../../core/mvcc/range/key-value-fields.js'
import type { FieldsChunk, RangeChunk, RangeCursor } from '../../../core/mvcc/range/range-cursor.js'
import type { RpcFailure } from '../../../ports/rpc.js'
import { failureOf } from '../method.js'
import { keyValueParts, lengthOf } from './large-range.js'
import type { ResponseMemoryBudget } from './response-memory-budget.js'

/** Maximum size of a chunk, bytes, unless it is a single key-value. */
export const CHUNK_BYTES = POOLED_PAYLOAD_BYTES
export const CHUNK_KVS_MAX = 1000
invariant(
  CHUNK_KVS_MAX * (framedBytes(CHUNK_BYTES) - CHUNK_BYTES) <= POOLED_SPARE_BYTES,
  'a pooled buffer fits a chunk with the tags and lengths of its key-values',
)
/** A chunk this small is not worth an event-loop iteration of its own. */
const AT_ONCE_MAX = 100

/** Which key-values the next chunk may have, and as which protobuf field. */
interface FieldsWanted {
  readonly field: number
  /** Limits the key-values that are read. Default: CHUNK_KVS_MAX. */
  readonly kvsMax?: number
  /** Limits the key-values that remain after the cursor's filters. Default: no limit. */
  readonly returnedMax?: number
}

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
      else cursor.next(kvsPerChunk(kvsMax), onRead, bytesPerChunk())
    })
  }

  /** Like `next`, for key-values that are sent at once. Whole rows are read into the response. */
  nextFields(
    { field, kvsMax = CHUNK_KVS_MAX, returnedMax = CHUNK_KVS_MAX }: FieldsWanted,
    done: (chunk: FieldsChunk | RpcFailure) => void,
  ): void {
    const { cursor } = this
    if (!cursor.hasWholeRows) {
      this.next((chunk) => {
        if ('status' in chunk) done(chunk)
        else {
          const kvs = chunk.kvs.slice(0, returnedMax)
          const { isFull, isEnd } = chunk
          done({ parts: keyValueParts(kvs, field), returned: kvs.length, isFull, isEnd })
        }
      }, kvsMax)
      return
    }
    const budget = this.#budget
    const deliver = (chunk: FieldsChunk | RpcFailure): void => {
      budget.chunkSlots.release()
      if ('parts' in chunk) budget.reportChurn(lengthOf(chunk.parts))
      done(chunk)
    }
    const read = (): void => {
      const count = kvsPerChunk(Math.min(kvsMax, returnedMax))
      if (cursor.isClosed) deliver(failureOf('CANCELED'))
      else
        cursor.nextFields({ field, kvsMax: count, bytesMax: bytesPerChunk() }, (chunk) =>
          deliver('code' in chunk ? failureOf(chunk.code) : chunk),
        )
    }
    budget.chunkSlots.acquire(this.#client, () => budget.scheduler.add(read, this.#client))
  }
}

const kvsPerChunk = (kvsMax: number): number =>
  Math.min(kvsMax, threshold('range/chunk-kvs', CHUNK_KVS_MAX))
const bytesPerChunk = (): number => threshold('range/chunk-bytes', CHUNK_BYTES)
