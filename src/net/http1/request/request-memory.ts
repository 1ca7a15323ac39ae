import type { IncomingMessage, ServerResponse } from 'node:http'
import type { MemoryAccount } from '../../../base/scheduling/memory-account.js'

/** The objects of one chunk of input, bytes. */
export const CHUNK_OVERHEAD_BYTES = 128

/**
 * A property of the request, because a minor collection keeps the values of a WeakMap alive. Every
 * request, with its response and its body, would then wait for a full collection.
 */
const MEMORY = Symbol('request memory')
type MeteredRequest = IncomingMessage & { [MEMORY]?: RequestMemory }

/** The memory of one request. It is released when the response has been sent. */
export class RequestMemory {
  readonly account: MemoryAccount
  readonly #response: ServerResponse
  readonly #sendRejection: () => void
  #bytes = 0
  #isClosed = false

  constructor(account: MemoryAccount, response: ServerResponse, sendRejection: () => void) {
    const request: MeteredRequest = response.req
    request[MEMORY] = this
    this.#sendRejection = sendRejection
    this.account = account
    this.#response = response
    response.once('close', () => {
      this.release(this.#bytes)
      this.#isClosed = true
    })
  }

  /** False if the bytes do not fit, or the response has been sent. */
  tryCharge(bytes: number): boolean {
    if (this.#isClosed || !this.account.tryCharge(bytes)) return false
    this.#bytes += bytes
    return true
  }

  release(bytes: number): void {
    if (this.#isClosed) return
    this.#bytes -= bytes
    this.account.release(bytes)
  }

  /** Responds with 429, unless a response has begun. */
  reject(): void {
    if (!this.#response.headersSent) this.#sendRejection()
  }
}

/** The memory of an admitted request; undefined if its server has no budget. */
export const memoryOf = (request: MeteredRequest): RequestMemory | undefined => request[MEMORY]
