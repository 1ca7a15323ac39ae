import { type Part, releaseParts } from '../../base/bytes/buffer-pool.js'
import type { ChunkedResponse, RpcFailure } from '../../ports/rpc.js'

/** Receives the chunks of a response. */
interface ChunkSink {
  /**
   * Takes over the parts. Returns false for backpressure; the sink must then call `resume` once it
   * has drained.
   */
  write(parts: readonly Part[]): boolean
  end(): void
  /** Reading the next chunk failed. */
  fail(failure: RpcFailure): void
}

/** Copies a chunked response to a sink, one chunk at a time, and respects backpressure. */
export class ChunkSender {
  readonly #chunks: ChunkedResponse
  readonly #sink: ChunkSink
  #isReading = false
  #isClosed = false

  constructor(chunks: ChunkedResponse, sink: ChunkSink) {
    this.#chunks = chunks
    this.#sink = sink
  }

  /** Starts sending, or continues after `write` returned false. */
  resume(): void {
    if (this.#isReading || this.#isClosed) return
    this.#isReading = true
    this.#chunks.next((chunk) => {
      this.#isReading = false
      if (this.#isClosed) {
        if (!('status' in chunk)) releaseParts(chunk)
      } else if ('status' in chunk) {
        this.close()
        this.#sink.fail(chunk)
      } else if (chunk.length === 0) {
        this.close()
        this.#sink.end()
      } else if (this.#sink.write(chunk)) this.resume()
    })
  }

  /** Sends nothing more. Safe to call more than once. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#chunks.close()
  }
}
