/** A client of one watch stream: a sink that can be slow, and what it has read so far. */

import { type Part, PooledBuffer, unpooled } from '../../../src/base/bytes/buffer-pool.js'
import { bytesFromLatin1 } from '../../../src/base/bytes/latin1.js'
import type { Revision } from '../../../src/base/ids.js'
import type { WatchHub } from '../../../src/member/watch/watch-hub.js'
import type { WatchSink } from '../../../src/member/watch/watch-sink.js'
import type { WatchStream, WatchStreamOptions } from '../../../src/member/watch/watch-stream.js'
import { WatchCreateRequest, WatchRequest, WatchResponse } from '../../../src/wire/rpc.js'

export interface CreateOptions {
  readonly key: string
  readonly end?: string
  readonly from?: number
  readonly id?: number
  readonly filters?: readonly ('NOPUT' | 'NODELETE')[]
  readonly prevKv?: boolean
  readonly fragment?: boolean
  readonly progress?: boolean
}

/** Reads immediately unless `isSlow`; then responses wait until `read`. */
export class TestClient implements WatchSink {
  readonly responses: WatchResponse[] = []
  /** The bytes of each response, in their original chunks. */
  readonly parts: (readonly Uint8Array[])[] = []
  readonly stream: WatchStream
  readonly isZeroCopy: boolean
  /** The pooled parts that it has read and released. */
  pooledCount = 0
  isSlow = false
  queuedBytes = 0
  /** The number of queued bytes at which the sink reports that it is full. */
  readonly limit: number
  #queue: (readonly Part[])[] = []
  #wasFull = false
  #onDrain: () => void = () => {}

  constructor(
    hub: WatchHub,
    options: { limit?: number; isZeroCopy?: boolean } & Pick<
      WatchStreamOptions,
      'mayWatch' | 'mayGoOn'
    > = {},
  ) {
    this.limit = options.limit ?? 1_000_000_000
    this.isZeroCopy = options.isZeroCopy ?? false
    const { mayWatch, mayGoOn } = options
    this.stream = hub.open({ sink: this, mayWatch, mayGoOn })
  }

  sendEncoded(parts: readonly Part[]): boolean {
    if (!this.isSlow) {
      this.#deliver(parts)
      return true
    }
    this.#queue.push(parts)
    for (const part of parts) this.queuedBytes += part.length
    if (this.queuedBytes <= this.limit) return true
    this.#wasFull = true
    return false
  }

  onDrain(listener: () => void): void {
    this.#onDrain = listener
  }

  /** Reads all queued responses. */
  read(): void {
    const queue = this.#queue
    this.#queue = []
    this.queuedBytes = 0
    for (const parts of queue) this.#deliver(parts)
    if (!this.#wasFull) return
    this.#wasFull = false
    this.#onDrain()
  }

  create(options: CreateOptions): 'taken' | 'overflow' {
    return this.stream.onRequest(
      WatchRequest.create({
        createRequest: WatchCreateRequest.create({
          key: bytesFromLatin1(options.key),
          rangeEnd: bytesFromLatin1(options.end ?? ''),
          startRevision: (options.from ?? 0) as Revision,
          watchId: options.id ?? 0,
          filters: options.filters ?? [],
          prevKv: options.prevKv ?? false,
          fragment: options.fragment ?? false,
          progressNotify: options.progress ?? false,
        }),
      }),
    )
  }

  cancel(watchId: number): 'taken' | 'overflow' {
    return this.stream.onRequest(WatchRequest.create({ cancelRequest: { watchId } }))
  }

  askProgress(): 'taken' | 'overflow' {
    return this.stream.onRequest(WatchRequest.create({ progressRequest: {} }))
  }

  /** Takes the responses read so far. */
  take(): WatchResponse[] {
    return this.responses.splice(0)
  }

  #deliver(sent: readonly Part[]): void {
    const pooled = sent.filter((part) => part instanceof PooledBuffer)
    this.pooledCount += pooled.length
    const parts = pooled.length === 0 ? (sent as readonly Uint8Array[]) : sent.map(unpooled)
    this.parts.push(parts)
    this.responses.push(WatchResponse.decode(Buffer.concat(parts)))
  }
}
