import { writeSync } from 'node:fs'
import { MessageChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import {
  armFailpoint,
  enableFailpoints,
  failpointErrors,
} from '../base/fault-injection/failpoints.js'
import {
  FAILPOINT_BODY_BYTES_MAX,
  type FailpointRequest,
  handleFailpointRequest,
  parseAssignments,
} from './failpoint-api.js'
import { startWorker } from './start-worker.js'
import { setTimeout } from './timers.js'

const STANDARD_OUTPUT = 1
const STANDARD_ERROR = 2
/** Go's exit code after a panic. */
const PANIC_EXIT_CODE = 2
/** Upper limit of one sleep, ms. */
const SLEEP_MS_MAX = 2 ** 31 - 1

/** The `workerData` of the listener thread. */
export interface FailpointThreadData {
  readonly host: string
  readonly port: number
  readonly bodyBytesMax: number
  /** Incremented and notified for each request, to wake the main thread. */
  readonly wakeup: Int32Array<SharedArrayBuffer>
  readonly requests: MessagePort
}

export type FailpointThreadStatus =
  | { readonly kind: 'listening'; readonly port: number }
  | { readonly kind: 'failed'; readonly reason: string }

/** The running failpoint HTTP server. */
export interface FailpointServer {
  readonly port: number
  close(): Promise<void>
}

/** Produced by the build. The relative path is the same from the bundle and the compiled module. */
const BUILT_PROGRAM = new URL('../bundle/failpoint-worker.mjs', import.meta.url)

const wakeup = new Int32Array(new SharedArrayBuffer(4))
/** Handles the queued requests. A no-op while the server is not running. */
let handleQueued = (): void => undefined

/** Blocks the thread, but still handles failpoint requests: one of them may end the sleep. */
function sleep(ms: number, isArmed: () => boolean): void {
  const endMs = performance.now() + Math.min(ms, SLEEP_MS_MAX)
  for (;;) {
    const wakeups = Atomics.load(wakeup, 0)
    handleQueued()
    const leftMs = endMs - performance.now()
    if (leftMs <= 0 || !isArmed()) return
    Atomics.wait(wakeup, 0, wakeups, leftMs)
  }
}

/** A stack trace in Go's format: one line for the function and one for its location. */
function goStack(): string {
  const frames = (new Error('panic').stack ?? '').split('\n').slice(3)
  const lines = frames.map((frame) => {
    const [, name = 'main', location = frame.trim()] =
      /^\s*at (?:(.+) \()?(.*?):\d+\)?$/.exec(frame) ?? []
    return `${name}(...)\n\t${location}`
  })
  return ['goroutine 1 [running]:', ...lines].join('\n')
}

/** Exits immediately, without waiting for work in flight. */
function panic(message: string): void {
  writeSync(STANDARD_ERROR, `panic: ${message}\n\n${goStack()}\n`)
  process.exit(PANIC_EXIT_CODE)
}

const print = (line: string): void => {
  writeSync(STANDARD_OUTPUT, `${line}\n`)
}

function delay(ms: number, done: () => void): () => void {
  const timer = setTimeout(done, ms)
  return () => clearTimeout(timer)
}

/**
 * Arms the failpoints in GOFAIL_FAILPOINTS and listens on GOFAIL_HTTP (`host:port`). Does nothing
 * if neither is set. Rejects with a message for the operator on failure.
 */
export async function installFailpoints(
  environment: Readonly<Record<string, string | undefined>>,
  program = BUILT_PROGRAM,
): Promise<FailpointServer | undefined> {
  const { GOFAIL_FAILPOINTS: assignments = '', GOFAIL_HTTP: address = '' } = environment
  if (assignments === '' && address === '') return undefined
  enableFailpoints({ random: () => Math.random(), sleep, delay, panic, print })
  const parsed = parseAssignments(assignments)
  if ('problem' in parsed) throw new Error(`fail to parse failpoint: ${parsed.problem}`)
  for (const [name, terms] of parsed.pairs) {
    const problem = armFailpoint(name, terms)
    // As in gofail, unknown names are ignored.
    if (problem === 'BAD_PARSE') {
      print(`failed to enable "${name}=${terms}" (${failpointErrors[problem]})`)
    }
  }
  return address === '' ? undefined : await serve(address, program)
}

/**
 * Listens on a separate thread, so that requests arrive while the main thread sleeps in a
 * failpoint.
 */
async function serve(address: string, program: URL): Promise<FailpointServer> {
  const colon = address.lastIndexOf(':')
  const host = address.slice(0, Math.max(0, colon)).replace(/^\[|\]$/g, '')
  const port = Number(address.slice(colon + 1))
  if (colon < 0 || !Number.isInteger(port)) {
    throw new Error(`listen tcp: address ${address}: missing port in address`)
  }
  const { port1: requests, port2 } = new MessageChannel()
  const bodyBytesMax = FAILPOINT_BODY_BYTES_MAX
  const workerData: FailpointThreadData = { host, port, bodyBytesMax, wakeup, requests: port2 }
  const worker = startWorker(program, { workerData, transferList: [port2] })
  const status = await new Promise<FailpointThreadStatus>((resolve, reject) => {
    worker.once('message', resolve)
    worker.once('error', reject)
  })
  if (status.kind === 'failed') {
    await worker.terminate()
    throw new Error(`GOFAIL_HTTP: listen tcp ${address}: ${status.reason}`)
  }
  const answer = ({ id, request }: { id: number; request: FailpointRequest }): void =>
    requests.postMessage({ id, answer: handleFailpointRequest(request) })
  requests.on('message', answer)
  handleQueued = () => {
    for (let next = receiveMessageOnPort(requests); next !== undefined; ) {
      answer(next.message)
      next = receiveMessageOnPort(requests)
    }
  }
  // The server must not keep the process alive.
  requests.unref()
  worker.unref()
  const close = async (): Promise<void> => {
    handleQueued = () => undefined
    requests.close()
    await worker.terminate()
  }
  return { port: status.port, close }
}
