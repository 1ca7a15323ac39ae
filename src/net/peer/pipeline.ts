import { idToHex, type MemberId } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { Message } from '../../wire/raftpb.js'
import type { PeerContext } from './context/peer-context.js'
import { ERROR_BODY_BYTES_MAX } from './context/peer-limits.js'
import type { PeerStatus } from './context/peer-status.js'
import type { UrlPicker } from './context/url-picker.js'
import type { PeerAgent } from './http/dial.js'
import type { DialUrl } from './http/dial-url.js'
import { callPeer } from './http/peer-request.js'
import { peerHeaders } from './protocol/peer-headers.js'
import { postFailure } from './protocol/post-response.js'
import { withSafeV2Entries } from './protocol/v2-entries.js'

/**
 * Messages that are commands: a duplicate appends the entries again or moves the leadership again.
 * Raft tolerates duplicates of all other messages.
 */
export const AT_MOST_ONCE: ReadonlySet<Message['type']> = new Set([
  'MsgProp',
  'MsgTransferLeader',
  'MsgTimeoutNow',
])

interface PipelineOptions {
  readonly context: PeerContext
  readonly agent: PeerAgent
  readonly peerId: MemberId
  readonly status: PeerStatus
  readonly picker: UrlPicker
}

/** Sends each message in its own POST request. Used while no stream is attached. */
export class Pipeline {
  readonly #options: PipelineOptions
  readonly #queue: Message[] = []
  readonly #aborts = new Set<() => void>()
  #isStopped = false

  constructor(options: PipelineOptions) {
    this.#options = options
    options.context.log.info('started HTTP pipelining with remote peer', this.#fields())
  }

  /** Returns false, without queuing the message, if the queue is full. */
  send(message: Message): boolean {
    const { pipelineQueueMax, pipelineWorkers } = this.#options.context.sizes
    if (this.#isStopped || this.#queue.length >= pipelineQueueMax) return false
    this.#queue.push(message)
    if (this.#aborts.size < pipelineWorkers) this.#work()
    return true
  }

  stop(): void {
    this.#isStopped = true
    this.#queue.length = 0
    for (const abort of this.#aborts) abort()
    this.#options.context.log.info('stopped HTTP pipelining with remote peer', this.#fields())
  }

  /** The next message to post. The peer may have been replaced while the message was queued. */
  #take(): Message | undefined {
    const { context, peerId, status } = this.#options
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) {
      const safe = withSafeV2Entries(next, status.v2Support)
      if (safe !== undefined) return safe
      context.events.unreachable(peerId)
    }
    return undefined
  }

  #work(): void {
    const message = this.#take()
    if (message === undefined) return
    const { context, agent, picker } = this.#options
    invariant(message.to === this.#options.peerId, 'a pipeline posts messages to its own peer')
    const url = picker.pick()
    const body = Message.encode(message)
    const startMs = context.clock.monotonicMs()
    const call = callPeer({
      url,
      method: 'POST',
      path: '/raft',
      headers: { 'Content-Type': 'application/protobuf', ...peerHeaders(context) },
      body,
      agent,
      timers: context.timers,
      timeoutMs: context.timings.pipelineResponseMs,
      responseBytesMax: ERROR_BODY_BYTES_MAX,
      isIdempotent: !AT_MOST_ONCE.has(message.type),
    })
    const abort = (): void => call.abort()
    this.#aborts.add(abort)
    const finish = (failure: string | undefined): void => {
      this.#aborts.delete(abort)
      if (this.#isStopped) return
      if (failure === undefined) this.#onAccepted(message, body.length, startMs)
      else this.#onFailed(message, url, failure)
      this.#work()
    }
    call.then(
      ({ status, headers, body: responseBody }) =>
        finish(
          postFailure(context, this.#options.peerId, {
            sender: message.from,
            status,
            body: responseBody.toString('latin1'),
            clusterIdText: String(headers['x-etcd-cluster-id'] ?? ''),
            address: `${url.protocol}//${url.host}/raft`,
          }),
        ),
      (error: Error) => finish(error.message),
    )
  }

  #onAccepted(message: Message, bytes: number, startMs: number): void {
    const { context, peerId, status } = this.#options
    status.activate()
    if (message.type === 'MsgSnap') context.events.snapshotSent(peerId, 'finish')
    context.observer?.sent(peerId, bytes)
    if (message.type !== 'MsgApp') return
    const nowMs = context.clock.monotonicMs()
    context.observer?.appendSent(peerId, bytes, (nowMs - startMs) / 1000, nowMs)
  }

  #onFailed(message: Message, url: DialUrl, reason: string): void {
    const { context, peerId, status, picker } = this.#options
    picker.unreachable(url)
    status.onRequestFailed({ source: 'pipeline', action: 'write', reason })
    context.events.unreachable(peerId)
    if (message.type === 'MsgSnap') context.events.snapshotSent(peerId, 'failure')
    context.observer?.sendFailed(peerId)
    if (message.type === 'MsgApp') context.observer?.appendFailed(peerId)
  }

  #fields(): Readonly<Record<string, string>> {
    return {
      'local-member-id': this.#options.context.idText,
      'remote-peer-id': idToHex(this.#options.peerId),
    }
  }
}
