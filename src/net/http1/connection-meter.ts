import type { ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { MemoryAccount } from '../../base/scheduling/memory-account.js'
import { type MemoryBudget, memoryRejection } from '../../base/scheduling/memory-budget.js'
import { chargePausedInput } from './request/paused-input.js'
import { RequestMemory } from './request/request-memory.js'
import { holdOutput } from './response/held-output.js'
import { JSON_TYPE, sendResponse } from './response/send.js'

/** What a connection can hold without a reservation: one small request, such as a health check. */
const HTTP_ALLOWANCE_BYTES = 12 * 1024
/** The objects of a request and its response, bytes. */
const REQUEST_BYTES = 6 * 1024
/** The objects of one header string, bytes. */
const STRING_OVERHEAD_BYTES = 32

const MESSAGE = JSON.stringify(memoryRejection('requests'))
/** The gateway's form of RESOURCE_EXHAUSTED. Clients of the v2 API read `message` too. */
const REJECTION = `{"code":8,"message":${MESSAGE},"error":${MESSAGE}}`
const RAW_REJECTION =
  `HTTP/1.1 429 Too Many Requests\r\nContent-Type: ${JSON_TYPE}\r\nConnection: close\r\n` +
  `Content-Length: ${REJECTION.length}\r\n\r\n${REJECTION}`

/** Counts the incomplete headers, the request and the body of a connection against the budget. */
export class ConnectionMeter {
  readonly budget: MemoryBudget
  readonly #account: MemoryAccount
  readonly #socket: Duplex
  #headerBytes = 0

  constructor(socket: Duplex, budget: MemoryBudget) {
    this.budget = budget
    this.#socket = socket
    this.#account = new MemoryAccount(budget, 'requests', HTTP_ALLOWANCE_BYTES)
    socket.once('close', () => this.#account.close())
    chargePausedInput(budget, socket)
  }

  /** Charges a part of a header that Node's parser has buffered, or closes the connection. */
  chargeHeader(bytes: number): void {
    this.#headerBytes += bytes
    if (!this.#socket.writable || this.#account.tryCharge(bytes)) return
    this.#socket.write(RAW_REJECTION)
    // Closing at once frees the parser's buffers, even if the client does not read.
    this.#socket.destroy()
  }

  /** Charges a new request. If it does not fit, responds with 429 and returns false. */
  admit(response: ServerResponse): boolean {
    const { rawHeaders, url = '' } = response.req
    this.#account.release(this.#headerBytes)
    this.#headerBytes = 0
    const memory = new RequestMemory(this.#account, response, () =>
      sendResponse(response, 429, ['Content-Type', JSON_TYPE], REJECTION),
    )
    let bytes = REQUEST_BYTES + url.length
    for (const text of rawHeaders) bytes += STRING_OVERHEAD_BYTES + text.length
    if (!memory.tryCharge(bytes)) {
      memory.reject()
      return false
    }
    response.once('prefinish', () => holdOutput(this.budget, this.#socket))
    return true
  }
}
