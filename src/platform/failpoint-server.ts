import { writeSync } from 'node:fs'
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from 'node:worker_threads'
import {
  armFailpoint,
  enableFailpoints,
  failpointErrors,
} from '../base/fault-injection/failpoints.js'
import {
  answerFailpointRequest,
  FAILPOINT_BODY_BYTES_MAX,
  type FailpointRequest,
  parseAssignments,
} from './failpoint-pages.js'
import { setTimeout } from './timers.js'

const STANDARD_OUTPUT = 1
const STANDARD_ERROR = 2
/** With what Go ends after a panic. */
const PANIC_EXIT_CODE = 2
/** No one sleeps longer in one go, ms. */
const SLEEP_MS_MAX = 2 ** 31 - 1

/** What the thread that listens is given. */
export interface FailpointThreadData {
  readonly host: string
  readonly port: number
  readonly bodyBytesMax: number
  /** Rung for each request: wakes the member's thread. */
  readonly bell: Int32Array<SharedArrayBuffer>
  readonly requests: MessagePort
}

export type FailpointThreadNews =
  | { readonly kind: 'listening'; readonly port: number }
  | { readonly kind: 'failed'; readonly reason: string }

/** The failpoint port, while it is served. */
export interface FailpointServer {
  readonly port: number
  close(): Promise<void>
}

/** Made by the build; here seen from the bundle and from the built module alike. */
const BUILT_PROGRAM = new URL('../bundle/failpoint-worker.mjs', import.meta.url)

const bell = new Int32Array(new SharedArrayBuffer(4))
/** Answers what was asked meanwhile; nothing while no port is served. */
let answerWaiting = (): void => undefined

/** Blocks the thread, except for requests to the failpoint port: one of them may end the sleep. */
function sleep(ms: number, isArmed: () => boolean): void {
  const endMs = performance.now() + Math.min(ms, SLEEP_MS_MAX)
  for (;;) {
    const rung = Atomics.load(bell, 0)
    answerWaiting()
    const leftMs = endMs - performance.now()
    if (leftMs <= 0 || !isArmed()) return
    Atomics.wait(bell, 0, rung, leftMs)
  }
}

/** As Go shows where a panic came from: a line for the function, and one for its place. */
function goStack(): string {
  const frames = (new Error('panic').stack ?? '').split('\n').slice(3)
  const lines = frames.map((frame) => {
    const [, name = 'main', place = frame.trim()] =
      /^\s*at (?:(.+) \()?(.*?):\d+\)?$/.exec(frame) ?? []
    return `${name}(...)\n\t${place}`
  })
  return ['goroutine 1 [running]:', ...lines].join('\n')
}

/** Ends the process where it stands: nothing that is under way is waited for. */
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
 * Arms what GOFAIL_FAILPOINTS names, and serves GOFAIL_HTTP (`host:port`); does nothing when
 * neither is set. Rejects with a text for the operator when it cannot.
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
    // As in gofail, a name that is not known here is of no interest.
    if (problem === 'BAD_PARSE') {
      print(`failed to enable "${name}=${terms}" (${failpointErrors[problem]})`)
    }
  }
  return address === '' ? undefined : await serve(address, program)
}

/**
 * The port is served by a thread of its own, so that a request is heard while the member's thread
 * sleeps in a failpoint.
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
  const workerData: FailpointThreadData = { host, port, bodyBytesMax, bell, requests: port2 }
  const worker = new Worker(program, { workerData, transferList: [port2] })
  const news = await new Promise<FailpointThreadNews>((resolve, reject) => {
    worker.once('message', resolve)
    worker.once('error', reject)
  })
  if (news.kind === 'failed') {
    await worker.terminate()
    throw new Error(`GOFAIL_HTTP: listen tcp ${address}: ${news.reason}`)
  }
  const answer = ({ id, request }: { id: number; request: FailpointRequest }): void =>
    requests.postMessage({ id, answer: answerFailpointRequest(request) })
  requests.on('message', answer)
  answerWaiting = () => {
    for (let next = receiveMessageOnPort(requests); next !== undefined; ) {
      answer(next.message)
      next = receiveMessageOnPort(requests)
    }
  }
  // A process that has nothing else to do may end.
  requests.unref()
  worker.unref()
  const close = async (): Promise<void> => {
    answerWaiting = () => undefined
    requests.close()
    await worker.terminate()
  }
  return { port: news.port, close }
}
