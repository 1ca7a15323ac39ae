/**
 * Counts what the connections of Node's HTTP server hold against the memory budget: incomplete
 * headers, requests in flight and their bodies.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { MemoryAccount } from '../../base/scheduling/memory-account.js'
import { type MemoryBudget, memoryRejection } from '../../base/scheduling/memory-budget.js'
import { RequestMemory } from './request/request-memory.js'
import { holdOutput } from './response/held-output.js'
import { JSON_TYPE, sendResponse } from './response/send.js'

/** What a connection can hold without a reservation: one small request, such as a health check. */
const HTTP_ALLOWANCE_BYTES = 12 * 1024
/** The objects of a request and its response, bytes. */
const REQUEST_BYTES = 6 * 1024
/** A pipelined request may have its whole response, such as the metrics, wait in memory. */
const PIPELINED_BYTES = 256 * 1024
/** The objects of one header string, bytes. */
const STRING_OVERHEAD_BYTES = 32

const MESSAGE = JSON.stringify(memoryRejection('requests'))
/** The gateway's form of RESOURCE_EXHAUSTED. Clients of the v2 API read `message` too. */
const REJECTION = `{"code":8,"message":${MESSAGE},"error":${MESSAGE}}`
const RAW_REJECTION =
  `HTTP/1.1 429 Too Many Requests\r\nContent-Type: ${JSON_TYPE}\r\nConnection: close\r\n` +
  `Content-Length: ${REJECTION.length}\r\n\r\n${REJECTION}`

const connections = new WeakMap<Duplex, ConnectionMeter>()

/** Charges a connection for the headers that Node's parser has buffered. */
class ConnectionMeter {
  readonly account: MemoryAccount
  readonly #socket: Duplex
  /** The request whose body is being received; undefined between requests. */
  #request: IncomingMessage | undefined
  #headerBytes = 0
  /** Runs after the parser has seen the chunk. */
  readonly #onData = (chunk: Buffer): void => {
    this.account.budget.recordGarbage(chunk.length)
    if (this.#request !== undefined) {
      if (this.#request.complete) this.#request = undefined
    } else if (this.account.tryCharge(chunk.length)) this.#headerBytes += chunk.length
    else this.#reject()
  }

  constructor(socket: Duplex, budget: MemoryBudget) {
    this.#socket = socket
    this.account = new MemoryAccount(budget, 'requests', HTTP_ALLOWANCE_BYTES)
    if (socket.destroyed) this.account.close()
    socket.on('data', this.#onData)
    socket.once('close', () => this.account.close())
  }

  onRequest(request: IncomingMessage): void {
    this.#request = request
    this.account.release(this.#headerBytes)
    this.#headerBytes = 0
  }

  stop(): void {
    this.#socket.off('data', this.#onData)
  }

  #reject(): void {
    const socket = this.#socket
    if (socket.writable) socket.write(RAW_REJECTION)
    // Closing at once frees the parser's buffers, even if the client does not read.
    socket.destroy()
  }
}

/** Gives each future connection of the server an account. Call `admitRequest` for its requests. */
export function meterConnections(server: Server, budget: MemoryBudget): void {
  server.on('connection', (socket: Duplex) => {
    connections.set(socket, new ConnectionMeter(socket, budget))
  })
}

/** Charges a new request. If it does not fit, responds with 429 and returns false. */
export function admitRequest(request: IncomingMessage, response: ServerResponse): boolean {
  const { socket, rawHeaders, url = '' } = request
  const meter = connections.get(socket)
  if (meter === undefined) return true
  meter.onRequest(request)
  const memory = new RequestMemory(meter.account, response, () =>
    sendResponse(response, 429, ['Content-Type', JSON_TYPE], REJECTION),
  )
  let bytes = (response.socket === null ? PIPELINED_BYTES : REQUEST_BYTES) + url.length
  for (const text of rawHeaders) bytes += STRING_OVERHEAD_BYTES + text.length
  if (!memory.tryCharge(bytes)) {
    memory.reject()
    return false
  }
  response.once('prefinish', () => holdOutput(meter.account.budget, socket))
  return true
}

/** Hands over the account of a connection that continues with another protocol. */
export function takeAccount(socket: Duplex): MemoryAccount | undefined {
  const meter = connections.get(socket)
  meter?.stop()
  return meter?.account
}
