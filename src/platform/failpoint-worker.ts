/**
 * The thread that listens on GOFAIL_HTTP. It forwards each request to the main thread, and wakes
 * that thread if it sleeps in a failpoint.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { parentPort, workerData } from 'node:worker_threads'
import { invariant } from '../base/invariant.js'
import type { FailpointResponse } from './failpoint-api.js'
import type { FailpointThreadData, FailpointThreadStatus } from './failpoint-server.js'

const { host, port, bodyBytesMax, wakeup, requests } = workerData as FailpointThreadData
const waiting = new Map<number, ServerResponse>()
let count = 0

invariant(parentPort !== null, 'runs as a worker thread')
const parent = parentPort
const report = (status: FailpointThreadStatus): void => parent.postMessage(status)

requests.on('message', ({ id, answer }: { id: number; answer: FailpointResponse }) => {
  const response = waiting.get(id)
  waiting.delete(id)
  response?.writeHead(answer.status, answer.headers).end(answer.body)
})

function forward(
  request: IncomingMessage,
  response: ServerResponse,
  body: string | undefined,
): void {
  const id = ++count
  waiting.set(id, response)
  const name = (request.url ?? '').slice(1)
  requests.postMessage({ id, request: { method: request.method ?? '', name, body } })
  Atomics.add(wakeup, 0, 1)
  Atomics.notify(wakeup, 0)
}

const server = createServer((request, response) => {
  const chunks: Buffer[] = []
  let bytes = 0
  request.on('data', (chunk: Buffer) => {
    bytes += chunk.length
    if (bytes <= bodyBytesMax) chunks.push(chunk)
  })
  request.on('end', () =>
    forward(request, response, bytes > bodyBytesMax ? undefined : Buffer.concat(chunks).toString()),
  )
})
server.once('error', ({ code, message }: NodeJS.ErrnoException) => {
  const reason = code === 'EADDRINUSE' ? 'bind: address already in use' : message
  report({ kind: 'failed', reason })
})
server.listen({ port, ...(host === '' ? {} : { host }) }, () =>
  report({ kind: 'listening', port: (server.address() as AddressInfo).port }),
)
