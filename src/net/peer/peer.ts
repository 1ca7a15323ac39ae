import type { IncomingHttpHeaders, ServerResponse } from 'node:http'
import type { LargeBytes } from '../../base/bytes/large-bytes.js'
import { idToHex, type MemberId } from '../../base/ids.js'
import type { SnapshotBody, V2Support } from '../../ports/peer-network.js'
import type { Message } from '../../wire/raftpb.js'
import { areDifferentHistories, type HistoryId, UNKNOWN_HISTORY } from './context/history-id.js'
import type { PeerContext } from './context/peer-context.js'
import { KEY_SUPPORT_HEADER } from './context/peer-gate.js'
import { PeerStatus } from './context/peer-status.js'
import { UrlPicker } from './context/url-picker.js'
import type { PeerAgent } from './http/dial.js'
import { Pipeline } from './pipeline.js'
import { Prober } from './prober.js'
import { provesV2Support } from './protocol/compatibility.js'
import { withSafeV2Entries } from './protocol/v2-entries.js'
import { SnapshotSender } from './snapshot/snapshot-sender.js'
import type { OutgoingStream } from './stream/outgoing-stream.js'
import type { StreamKind } from './stream/stream-kind.js'
import { StreamReader } from './stream/stream-reader.js'
import { StreamWriter } from './stream/stream-writer.js'

export type StreamDirection = 'outgoing' | 'incoming'

export interface PeerOptions {
  readonly context: PeerContext
  readonly agent: PeerAgent
  readonly id: MemberId
  readonly urls: readonly string[]
}

/**
 * Logs and reports a message dropped because a send buffer is full; `channel` is etcd's name for
 * it.
 */
function reportDropped(
  context: PeerContext,
  status: PeerStatus,
  message: Message,
  channel: string,
): void {
  const { log, events, observer, idText } = context
  events.unreachable(message.to)
  if (message.type === 'MsgSnap') events.snapshotSent(message.to, 'failure')
  const what = status.isActive ? 'dropped internal Raft message' : 'dropped Raft message'
  log.warn(`${what} since sending buffer is full (overloaded network)`, {
    'message-type': message.type,
    'local-member-id': idText,
    from: idToHex(message.from),
    'remote-peer-id': idToHex(message.to),
    'remote-peer-name': channel,
    'remote-peer-active': status.isActive,
  })
  observer?.sendFailed(message.to)
  if (message.type === 'MsgApp') observer?.appendFailed(message.to)
}

/**
 * The connections to another member: two streams that it dials and we write, two that we dial and
 * read, and POST requests for messages that cannot use a stream.
 */
export class Peer {
  readonly #context: PeerContext
  readonly #options: PeerOptions
  readonly #status: PeerStatus
  readonly #picker: UrlPicker
  readonly #writers: Readonly<Record<StreamKind, StreamWriter>>
  readonly #readers: readonly StreamReader[]
  readonly #pipeline: Pipeline
  readonly #snapshots: SnapshotSender
  #urls: readonly string[]
  #prober: Prober
  /** The history id that the peer sent when it last opened a stream. */
  #history = UNKNOWN_HISTORY
  #supportsKeys = false

  constructor(options: PeerOptions) {
    const { context, agent, id, urls } = options
    const fields = { 'remote-peer-id': idToHex(id) }
    context.log.info('starting remote peer', fields)
    this.#context = context
    this.#options = options
    this.#status = new PeerStatus(context, id, () => this.#isStreaming)
    this.#urls = urls
    this.#picker = new UrlPicker(urls)
    const common = { context, peerId: id, status: this.#status, picker: this.#picker }
    this.#pipeline = new Pipeline({ ...common, agent })
    this.#writers = {
      append: new StreamWriter({ ...common, kind: 'append' }),
      message: new StreamWriter({ ...common, kind: 'message' }),
    }
    this.#snapshots = new SnapshotSender(common)
    this.#readers = [
      new StreamReader({ ...common, kind: 'append' }),
      new StreamReader({ ...common, kind: 'message' }),
    ]
    this.#prober = new Prober(context, agent, id, urls)
    context.log.info('started remote peer', fields)
  }

  get activeSinceMs(): number | undefined {
    return this.#status.activeSinceMs
  }

  get refusesConnections(): boolean {
    return this.#status.wasDialRefused && !this.#status.isActive
  }

  get program(): PeerStatus['program'] {
    return this.#status.program
  }

  get etcdVersion(): string | undefined {
    return this.#status.etcdVersion
  }

  get v2Support(): V2Support {
    return this.#status.v2Support
  }

  get ignoresSortedExpiry(): boolean {
    return this.#status.ignoresSortedExpiry
  }

  get ignoresBackendRequests(): boolean {
    return this.#status.ignoresBackendRequests
  }

  /** Whether the peer's last request announced that it can register a key. */
  get supportsKeys(): boolean {
    return this.#supportsKeys
  }

  get version(): string | undefined {
    return this.#status.version
  }

  get isActive(): boolean {
    return this.#status.isActive
  }

  get #isStreaming(): boolean {
    const { append, message } = this.#writers
    const isWriting = append.stream !== undefined && message.stream !== undefined
    return isWriting && this.#readers.every(({ isReading }) => isReading)
  }

  /** Round-trip time; undefined = unknown, or the last probe failed. */
  get roundTripMs(): number | undefined {
    return this.#prober.roundTripMs
  }

  get baseRoundTripMs(): number | undefined {
    return this.#prober.baseRoundTripMs
  }

  /** Sends a MsgApp; `startMs` is the current time. */
  sendAppend(message: Message, startMs: number): void {
    const { observer, clock } = this.#context
    const { stream } = this.#writers.append
    if (stream === undefined) this.send(message)
    else if (this.#write(stream, message, 'streamMsgAppV2') && observer !== undefined) {
      let bytes = 0
      for (const entry of message.entries) bytes += entry.data.length
      const nowMs = clock.monotonicMs()
      observer.appendSent(message.to, bytes, (nowMs - startMs) / 1000, nowMs)
    }
  }

  /** Never blocks: if the send buffer is full, the message is dropped and reported. */
  send(message: Message): void {
    const { message: general } = this.#writers
    if (message.type === 'MsgSnap') {
      if (!this.#pipeline.send(message)) this.#drop(message, 'pipeline')
    } else if (general.stream !== undefined) {
      this.#write(general.stream, message, 'streamMsg')
    } else if (!this.#pipeline.send(message)) {
      this.#drop(message, 'pipeline')
    }
  }

  /** Returns false if the message was dropped. */
  #write(stream: OutgoingStream, message: Message, channel: string): boolean {
    const safe = withSafeV2Entries(message, this.v2Support)
    if (safe === undefined) this.#context.events.unreachable(message.to)
    else if (stream.send(safe)) return true
    else this.#drop(message, channel)
    return false
  }

  #drop(message: Message, channel: string): void {
    reportDropped(this.#context, this.#status, message, channel)
  }

  sendSnapshot(message: Message, body: SnapshotBody, data?: LargeBytes): Promise<void> {
    return this.#snapshots.send(message, body, data)
  }

  hasUrls(urls: readonly string[]): boolean {
    return urls.join() === this.#urls.join()
  }

  update(urls: readonly string[]): void {
    const { context, agent, id } = this.#options
    this.#urls = urls
    this.#picker.update(urls)
    this.#prober.stop()
    this.#prober = new Prober(context, agent, id, urls)
  }

  /** The peer has sent a request with these headers. */
  onRequest(headers: IncomingHttpHeaders): void {
    this.#status.hasProvedV2Support = provesV2Support(headers)
    this.#supportsKeys = KEY_SUPPORT_HEADER in headers
  }

  /** Attaches the response to this peer's stream request. Its headers have been sent. */
  attach(kind: StreamKind, response: ServerResponse, history: HistoryId): void {
    this.#history = history
    this.onRequest(response.req.headers)
    // If etcd has replaced the peer after a power failure, the old streams still seem to be open.
    if (!this.#status.hasProvedV2Support && this.v2Support === 'present') {
      for (const reader of this.#readers) if (reader.isReading) reader.redial()
    }
    this.#writers[kind].attach(response)
  }

  /** Closes streams that were opened before the local history id was known, if it differs. */
  checkHistory(): void {
    const { history } = this.#context
    if (history === undefined || !areDifferentHistories(history.id, this.#history)) return
    this.#writers.append.disconnect()
    this.#writers.message.disconnect()
    for (const reader of this.#readers) reader.redial()
  }

  /** Ends the streams of one direction that were opened before the peer had to prove its key. */
  checkKey(direction: StreamDirection): void {
    const ends = direction === 'outgoing' ? Object.values(this.#writers) : this.#readers
    for (const end of ends) end.checkKey()
  }

  /** Closes all connections. Data already queued on streams is still sent. */
  stop(): void {
    const fields = { 'remote-peer-id': idToHex(this.#options.id) }
    this.#context.log.info('stopping remote peer', fields)
    this.#writers.append.stop(true)
    this.#writers.message.stop(true)
    this.#pipeline.stop()
    this.#snapshots.stop()
    for (const reader of this.#readers) reader.stop()
    this.#prober.stop()
    this.#status.retire()
    this.#context.log.info('stopped remote peer', fields)
  }
}

/**
 * A sender that is not a known member. Messages to it are sent by POST only, until it becomes a
 * peer.
 */
export class Remote {
  readonly #context: PeerContext
  readonly #status: PeerStatus
  readonly #pipeline: Pipeline

  constructor({ context, agent, id, urls }: PeerOptions) {
    this.#context = context
    this.#status = new PeerStatus(context, id, () => false)
    const picker = new UrlPicker(urls)
    this.#pipeline = new Pipeline({ context, agent, peerId: id, status: this.#status, picker })
  }

  send(message: Message): void {
    if (this.#pipeline.send(message)) return
    reportDropped(this.#context, this.#status, message, 'pipeline')
  }

  stop(): void {
    this.#pipeline.stop()
    this.#status.retire()
  }
}
