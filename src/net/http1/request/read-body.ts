/** Reads request and response bodies, up to a limit. */

import type { IncomingMessage } from 'node:http'
import type { Duplex, Readable } from 'node:stream'
import { SharedQuantum } from '../../../base/scheduling/shared-quantum.js'
import { CHUNK_OVERHEAD_BYTES, memoryOf, type RequestMemory } from './request-memory.js'

/** What Go's ParseForm accepts, bytes. */
export const FORM_BYTES_MAX = 10 * 1024 * 1024
/** Largest body of a membership change, bytes. */
export const JSON_BYTES_MAX = 1024 * 1024

export type Body =
  | { readonly kind: 'body'; readonly bytes: Buffer }
  | { readonly kind: 'too-large' }

const EMPTY = Buffer.alloc(0)
/** The time for parsing and handling bodies. Those that wait have their reservations. */
const quantum = new SharedQuantum(setImmediate)

/**
 * Collects the body and calls `done` once, or never if the client disconnects first. Bytes beyond
 * the limit are read and discarded, so that the client receives the error response. A body that
 * exceeds the memory budget is rejected here with 429, and `done` is not called.
 */
export function readBody(
  request: IncomingMessage,
  bytesMax: number,
  done: (body: Body) => void,
): void {
  const memory = memoryOf(request)
  const reject = (): void => memory?.reject()
  collectBody({ input: request, socket: request.socket, memory, reject }, bytesMax, done)
}

interface BodySource {
  readonly input: Readable
  readonly socket: Duplex
  readonly memory: RequestMemory | undefined
  /** Tells the client that the body exceeds the memory budget. */
  readonly reject: () => void
}

/** Like `readBody`, for a body that need not come from an HTTP request. */
export function collectBody(
  { input, socket, memory, reject }: BodySource,
  bytesMax: number,
  done: (body: Body) => void,
): void {
  let chunks: Buffer[] = []
  let length = 0
  let chargedBytes = 0
  let isRejected = false
  input.on('data', (chunk: Buffer) => {
    if (isRejected) return
    length += chunk.length
    const bytes = chunk.length + CHUNK_OVERHEAD_BYTES
    if (length <= bytesMax && memory?.tryCharge(bytes) !== false) {
      chunks.push(chunk)
      chargedBytes += bytes
      return
    }
    chunks = []
    memory?.release(chargedBytes)
    chargedBytes = 0
    isRejected = length <= bytesMax
    if (isRejected) reject()
  })
  const deliver = (): void => {
    const startedMs = performance.now()
    const [first = EMPTY] = chunks
    const bytes = chunks.length > 1 ? Buffer.concat(chunks, length) : first
    chunks = []
    done({ kind: 'body', bytes })
    quantum.spend(performance.now() - startedMs)
  }
  input.on('end', () => {
    if (isRejected) return
    if (length > bytesMax) done({ kind: 'too-large' })
    else if (quantum.leftMs > 0) deliver()
    else quantum.wait(() => socket.destroyed || deliver(), 0)
  })
}

/** Collects the body; rejects if it exceeds the limit or is truncated. */
export function readWhole(message: IncomingMessage, bytesMax: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    let bytes = 0
    message.on('data', (chunk: Buffer) => {
      bytes += chunk.length
      if (bytes > bytesMax) {
        message.removeAllListeners('data')
        reject(new Error('the body is too large'))
        return
      }
      chunks.push(chunk)
    })
    message.on('end', () => resolve(Buffer.concat(chunks)))
    message.on('aborted', () => reject(new Error('unexpected EOF')))
    message.on('error', reject)
    message.on('close', () => reject(new Error('unexpected EOF')))
  })
}
