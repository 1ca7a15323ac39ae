/** `etcdctl replay`: sends the calls of a capture to another cluster. */
import { failureText } from '../../../../base/failure-text.js'
import { idToHex } from '../../../../base/ids.js'
import { badArguments, CommandFailure, goFailure } from '../../../../cli/command-failure.js'
import type { EtcdClient } from '../../../../client/client.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import type { CalledMethod, ClientStream } from '../../../../net/grpc/client-channel.js'
import { readLines, type TextLine } from '../../../../platform/fs/text-file.js'
import { sleep } from '../../../../platform/timers.js'
import type { ResponseHeader } from '../../../../wire/rpc.js'
import type { Session } from '../../session/session.js'
import { type CapturedLine, type CaptureHeader, methodOf, parseCall } from './file-format.js'
import { LatencyComparison } from './latency-comparison.js'
import { messageFrom } from './message-json.js'
import { type ReplayTarget, replayedRequest } from './replayed-request.js'

/** The calls that can be replayed. The others change members or users, or depend on responses. */
const REPLAYED =
  /^(?:KV\/.*|Lease\/.*|Watch\/Watch|Cluster\/MemberList|Maintenance\/Status|Auth\/AuthStatus)$/
/** Each captured client gets its own connection, up to this many. */
const CLIENTS_MAX = 200
/** Maximum number of calls in flight. Further calls start late. */
const IN_FLIGHT_MAX = 10_000
/** TTL in seconds for leases that were granted before the capture started. */
const OLD_LEASE_TTL = 60

type Stream = ClientStream<unknown, unknown>

class Replay implements ReplayTarget {
  readonly latencies = new LatencyComparison()
  revision = 1
  replayed = 0
  leftOut = 0
  latestMs = 0
  readonly #connect: () => EtcdClient
  readonly #clients: EtcdClient[] = []
  readonly #leases = new Map<bigint, Promise<never>>()
  readonly #streams = new Map<string, Promise<Stream>>()
  readonly #inFlight = new Set<Promise<void>>()

  constructor(connect: () => EtcdClient) {
    this.#connect = connect
  }

  #clientOf(number: number): EtcdClient {
    const at = number % CLIENTS_MAX
    this.#clients[at] ??= this.#connect()
    return this.#clients[at]
  }

  leaseOf(captured: bigint): Promise<never> {
    if (captured === 0n) return Promise.resolve(0n as never)
    const known = this.#leases.get(captured)
    if (known !== undefined) return known
    const granted = this.#clientOf(0)
      .call(METHODS.leaseGrant, { TTL: OLD_LEASE_TTL as never })
      .then(({ ID }) => ID as never)
    this.#leases.set(captured, granted)
    return granted
  }

  /** Starts a call without waiting for its response. */
  async begin(line: CapturedLine): Promise<void> {
    const method = methodOf(line.call)
    const isShown = line.request !== undefined || line.ended === true
    if (method === undefined || !REPLAYED.test(line.call) || !isShown) {
      this.leftOut += 1
      return
    }
    while (this.#inFlight.size >= IN_FLIGHT_MAX) await Promise.race(this.#inFlight)
    const request = messageFrom(method.request, line.request ?? {})
    const made = line.stream === undefined ? this.#call(line, request) : this.#step(line, request)
    const settled = made.finally(() => this.#inFlight.delete(settled))
    this.#inFlight.add(settled)
  }

  /** Waits for all responses, then cancels the streams. */
  async finish(): Promise<void> {
    await Promise.all(this.#inFlight)
    for (const stream of this.#streams.values()) (await stream).cancel()
  }

  async #call(line: CapturedLine, captured: unknown): Promise<void> {
    const method = methodOf(line.call) as unknown as CalledMethod<unknown, unknown>
    const client = this.#clientOf(line.client)
    let startedMs = 0
    const responding = replayedRequest(line, captured, this).then((request) => {
      startedMs = performance.now()
      return client.call(method, request)
    })
    // Register the lease immediately: the next line may need it.
    if (line.call === 'Lease/LeaseGrant' && line.lease !== undefined) {
      const granted = responding.then((response) => (response as { ID: never }).ID)
      // The failure is counted below. Calls that need the lease fail too.
      granted.catch(() => undefined)
      this.#leases.set(BigInt(line.lease), granted)
    }
    let failed = false
    try {
      const { header } = (await responding) as { readonly header?: ResponseHeader }
      this.revision = Math.max(this.revision, header?.revision ?? 0)
    } catch (error) {
      ClientError.from(error)
      failed = true
    }
    this.replayed += 1
    const original = { ms: line.tookMs ?? 0, failed: line.status !== undefined }
    this.latencies.add(line.call, original, { ms: performance.now() - startedMs, failed })
  }

  /** Sends a request on a stream, or closes the stream. Responses are read and discarded. */
  async #step(line: CapturedLine, captured: unknown): Promise<void> {
    const id = `${line.client}/${line.stream}`
    const known = this.#streams.get(id)
    if (line.ended === true) {
      this.#streams.delete(id)
      ;(await known)?.cancel()
      return
    }
    const method = methodOf(line.call) as unknown as CalledMethod<unknown, unknown>
    const stream = known ?? Promise.resolve(this.#clientOf(line.client).stream(method))
    this.#streams.set(id, stream)
    const opened = await stream
    if (known === undefined) readAll(opened).catch(() => undefined)
    await opened.send(await replayedRequest(line, captured, this)).catch(() => undefined)
    this.replayed += 1
  }
}

async function readAll({ responses }: Stream): Promise<void> {
  for await (const _response of responses);
}

interface NumberedLine {
  readonly number: number
  readonly line: CapturedLine
}

function parseHeader(path: string, line: string | undefined): CaptureHeader {
  try {
    const head = JSON.parse(line ?? '') as Partial<CaptureHeader>
    if (head.format === 'etcd-capture-1') return head as CaptureHeader
  } catch {
    // Reported below.
  }
  throw new CommandFailure(`${path} is not an \`etcdctl capture\` file`)
}

async function* textsOf(path: string): AsyncGenerator<TextLine, undefined> {
  try {
    yield* readLines(path)
  } catch (error) {
    throw goFailure('open', path, error)
  }
}

/** The calls in a file. A killed capture leaves an incomplete last line, which is reported. */
async function* callsOf(
  path: string,
  texts: AsyncIterable<TextLine>,
  onTruncated: (lineNumber: number) => void,
): AsyncGenerator<NumberedLine> {
  let torn: Readonly<{ number: number; failure: CommandFailure }> | undefined
  for await (const { number, text } of texts) {
    if (torn !== undefined) throw torn.failure
    try {
      yield { number, line: parseCall(text) }
    } catch (error) {
      const failure = new CommandFailure(`${path}:${number}: ${failureText(error)}`)
      if (!(error instanceof SyntaxError)) throw failure
      torn = { number, failure }
    }
  }
  if (torn !== undefined) onTruncated(torn.number)
}

/**
 * Calls are recorded when they finish. `inStartOrder` restores the order in which they started,
 * except for calls that took longer than this.
 */
const REORDERED_MS = 5000
const REORDERED_LINES = 1000

async function* inStartOrder(calls: AsyncIterable<NumberedLine>): AsyncGenerator<NumberedLine> {
  let held: NumberedLine[] = []
  let newestMs = 0
  const take = (untilMs: number): readonly NumberedLine[] => {
    held.sort((one, other) => one.line.atMs - other.line.atMs)
    const ready = held.filter(({ line }) => line.atMs <= untilMs)
    held = held.slice(ready.length)
    return ready
  }
  for await (const call of calls) {
    newestMs = Math.max(newestMs, call.line.atMs)
    if (held.push(call) % REORDERED_LINES === 0) yield* take(newestMs - REORDERED_MS)
  }
  yield* take(Number.POSITIVE_INFINITY)
}

function speedOf(session: Session): number {
  const text = session.flags.text('speed')
  const speed = Number(text)
  if (speed > 0 && Number.isFinite(speed)) return speed
  throw badArguments(`--speed has to be a number above 0, got "${text}"`)
}

async function checkCluster(session: Session, path: string, head: CaptureHeader): Promise<void> {
  const { header } = await session.call(METHODS.status, {})
  if (idToHex(header?.clusterId ?? 0n) !== head.clusterId) return
  if (session.flags.isOn('same-cluster')) return
  throw new CommandFailure(
    `${path} was captured on this cluster, and a replay would modify its data; pass ` +
      '--same-cluster to replay anyway',
  )
}

export async function runReplay(session: Session): Promise<void> {
  const [path, ...more] = session.args
  if (path === undefined || more.length > 0) {
    throw badArguments('replay command expects one argument <filename>')
  }
  const speed = speedOf(session)
  const texts = textsOf(path)
  const first = await texts.next()
  try {
    await checkCluster(session, path, parseHeader(path, first.value?.text))
  } catch (error) {
    // Closes the file.
    await texts.return(undefined)
    throw error
  }
  const settings = await session.settings()
  const replay = new Replay(() => session.connectTo(settings))
  const onTruncated = (number: number): void =>
    session.console.err(
      `Warning: ${path} is truncated: line ${number} is incomplete. Only the calls before that ` +
        'line are replayed.\n',
    )
  const startedMs = performance.now()
  for await (const { number, line } of inStartOrder(callsOf(path, texts, onTruncated))) {
    const dueMs = startedMs + line.atMs / speed
    const earlyMs = dueMs - performance.now()
    if (earlyMs > 1) await sleep(earlyMs)
    replay.latestMs = Math.max(replay.latestMs, performance.now() - dueMs)
    await replay.begin(line).catch((error: unknown) => {
      throw new CommandFailure(`${path}:${number}: ${failureText(error)}`)
    })
  }
  await replay.finish()
  const { replayed, leftOut, latestMs } = replay
  const tookMs = performance.now() - startedMs
  session.print(replay.latencies.output({ replayed, leftOut, tookMs, latestMs }))
}
