/** Serves the `/raft…` endpoints on the peer port. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { failureText } from '../../base/failure-text.js'
import { formatRfc3339Nano } from '../../base/format/rfc3339.js'
import { idToHex, type MemberId, memberId, parseHexId } from '../../base/ids.js'
import { unmapIpv4 } from '../../base/net/unmap-ipv4.js'
import { MIN_CLUSTER_VERSION, PROGRAM, SERVER_VERSION } from '../../base/version.js'
import { Message } from '../../wire/raftpb.js'
import { WireError } from '../../wire/reader.js'
import { readWhole } from '../http1/request/read-body.js'
import { sendPeerMessage, sendPeerText } from '../http1/response/peer-response.js'
import {
  contentLengthHeader,
  sendEmptyResponse,
  TEXT_TYPE,
  writeRawResponse,
} from '../http1/response/send.js'
import {
  areDifferentHistories,
  HISTORY_HEADER,
  HISTORY_MISMATCH,
  type HistoryId,
  parseHistoryId,
} from './context/history-id.js'
import type { PeerContext } from './context/peer-context.js'
import { FRAME_BYTES_MAX } from './context/peer-limits.js'
import { parseDialUrl } from './http/dial-url.js'
import { incompatibility } from './protocol/compatibility.js'
import { admit } from './protocol/message-gate.js'
import { SnapshotReceiver } from './snapshot/snapshot-receiver.js'
import { STREAM_KINDS, STREAM_PATHS, type StreamKind } from './stream/stream-kind.js'
import { beginStreamResponse } from './stream/stream-response.js'

const STREAM_PREFIX = '/raft/stream/'

/** What the handler needs of the transport. */
interface HandlerTarget {
  /** Attaches the open response to the peer's writer; false = no such peer. */
  attach(id: MemberId, kind: StreamKind, response: ServerResponse, history: HistoryId): boolean
  hasPeer(id: MemberId): boolean
  /** A compatible sender has begun a POST request. */
  onPost(id: MemberId, request: IncomingMessage): void
  addRemote(id: MemberId, urls: readonly string[]): void
}

export class PeerHandler {
  readonly #context: PeerContext
  readonly #target: HandlerTarget
  readonly #snapshots: SnapshotReceiver

  constructor(context: PeerContext, target: HandlerTarget) {
    this.#context = context
    this.#target = target
    this.#snapshots = new SnapshotReceiver(context)
  }

  /**
   * Handles one request. Returns false, without touching it, if the path is not a Raft endpoint.
   */
  handle(request: IncomingMessage, response: ServerResponse): boolean {
    const path = (request.url ?? '').replace(/[?#].*$/s, '')
    const isStream = path.startsWith(STREAM_PREFIX)
    const isOurs =
      isStream || path === '/raft' || path === '/raft/snapshot' || path === '/raft/probing'
    if (!isOurs) return false
    if (this.#context.isStopped()) {
      request.socket.destroy()
      return true
    }
    if (path === '/raft/probing') this.#handleProbe(response)
    else if (isStream) this.#openStream(path, request, response)
    else this.#handlePost(path, request, response)
    return true
  }

  #handleProbe(response: ServerResponse): void {
    const nanos = BigInt(Math.round(this.#context.clock.wallMs() * 1000)) * 1000n
    const body = `{"OK":true,"Now":"${formatRfc3339Nano(nanos)}"}\n`
    writeRawResponse(response, 200, ['Content-Type', TEXT_TYPE, ...contentLengthHeader(body)], body)
  }

  #rejectMethod(response: ServerResponse, allowed: 'GET' | 'POST'): void {
    response.setHeader('Allow', allowed)
    sendPeerText(response, 405, 'Method Not Allowed')
  }

  /**
   * Checks the sender's version, cluster id and history. On a mismatch, responds and returns false.
   */
  #isCompatible(request: IncomingMessage, response: ServerResponse): boolean {
    const remoteClusterId = header(request, 'x-etcd-cluster-id')
    const remoteVersion = header(request, 'x-server-version')
    const remoteMinVersion = header(request, 'x-min-cluster-version')
    const mismatch = incompatibility(
      {
        serverVersion: remoteVersion,
        minClusterVersion: remoteMinVersion,
        clusterIdText: remoteClusterId,
      },
      this.#context.clusterIdText,
    )
    if (mismatch === undefined) return this.#sharesHistory(request, response)
    const line =
      mismatch === 'incompatible version'
        ? 'failed to check version compatibility'
        : 'request cluster ID mismatch'
    this.#context.log.warn(line, {
      'local-member-id': this.#context.idText,
      'local-member-cluster-id': this.#context.clusterIdText,
      'local-member-server-version': SERVER_VERSION,
      'local-member-server-minimum-cluster-version': MIN_CLUSTER_VERSION,
      'remote-peer-server-name': header(request, 'x-server-from') ?? '',
      'remote-peer-server-version': remoteVersion ?? '',
      'remote-peer-server-minimum-cluster-version': remoteMinVersion ?? '',
      'remote-peer-cluster-id': remoteClusterId ?? '',
    })
    sendPeerText(response, 412, mismatch)
    return false
  }

  /** Responds with 412 and returns false if the sender's history differs from ours. */
  #sharesHistory(request: IncomingMessage, response: ServerResponse): boolean {
    const { history } = this.#context
    if (history === undefined || !areDifferentHistories(history.id, historyOf(request))) return true
    history.reportMismatch(header(request, 'x-server-from') ?? '', historyOf(request))
    sendPeerText(response, 412, HISTORY_MISMATCH)
    return false
  }

  /** Responds with 412 and returns false if the caller may not act as this member. */
  #isAdmitted(
    from: MemberId | undefined,
    { socket }: IncomingMessage,
    response: ServerResponse,
  ): boolean {
    const { gate } = this.#context
    if (gate === undefined || gate.admits(from, socket)) return true
    // Status 403 would tell the caller that it was removed.
    sendPeerText(response, 412, gate.reject(from, socket))
    return false
  }

  /** Remembers how to reach a sender that we may not know as a member yet. */
  #rememberSender(id: MemberId, request: IncomingMessage): void {
    const urls = (header(request, 'x-peerurls') ?? '')
      .split(',')
      .filter((url) => parseDialUrl(url).problem === undefined)
    if (urls.length > 0) this.#target.addRemote(id, urls)
  }

  #openStream(path: string, request: IncomingMessage, response: ServerResponse): void {
    const { log, idText, clusterIdText, events } = this.#context
    if (request.method !== 'GET') {
      this.#rejectMethod(response, 'GET')
      return
    }
    response.setHeader('X-Server-Version', SERVER_VERSION)
    response.setHeader('X-Server-Program', PROGRAM)
    response.setHeader('X-Server-Sends', 'backend')
    response.setHeader('X-Server-Expiry', 'sorted')
    response.setHeader('X-Etcd-Cluster-ID', clusterIdText)
    if (!this.#isCompatible(request, response)) return
    const slash = path.lastIndexOf('/')
    const kind = STREAM_KINDS.find((name) => STREAM_PATHS[name] === path.slice(0, slash))
    if (kind === undefined) {
      sendPeerText(response, 404, 'invalid path')
      return
    }
    const fromText = path.slice(slash + 1)
    const parsed = parseHexId(fromText)
    if (parsed === undefined) {
      log.warn('failed to parse path into ID', { 'local-member-id': idText, path: fromText })
      sendPeerText(response, 404, 'invalid from')
      return
    }
    const from = memberId(parsed)
    const ids = { 'local-member-id': idText, 'remote-peer-id-from': idToHex(from) }
    if (events.isRemoved(from)) {
      log.warn('rejected stream from remote peer because it was removed', ids)
      sendPeerText(response, 410, 'removed member')
      return
    }
    if (!this.#isAdmitted(from, request, response)) return
    if (!this.#target.hasPeer(from)) {
      this.#rememberSender(from, request)
      const cluster = { 'cluster-id': clusterIdText }
      log.warn('failed to find remote peer in cluster', { ...ids, ...cluster })
      sendPeerText(response, 404, 'error sender not found')
      return
    }
    const to = header(request, 'x-raft-to') ?? ''
    if (to !== idText) {
      const seen = { 'remote-peer-id-header': to, 'cluster-id': clusterIdText }
      log.warn('ignored streaming request; ID mismatch', { ...ids, ...seen })
      sendPeerText(response, 412, 'to field mismatch')
      return
    }
    this.#attach(from, kind, request, response)
  }

  #attach(
    from: MemberId,
    kind: StreamKind,
    request: IncomingMessage,
    response: ServerResponse,
  ): void {
    // An HTTP-pipelined request has no socket yet. No member sends one.
    if (response.socket === null) {
      request.socket.destroy()
      return
    }
    beginStreamResponse(response)
    if (!this.#target.attach(from, kind, response, historyOf(request))) request.socket.destroy()
  }

  #handlePost(path: string, request: IncomingMessage, response: ServerResponse): void {
    if (request.method !== 'POST') {
      this.#rejectMethod(response, 'POST')
      return
    }
    response.setHeader('X-Etcd-Cluster-ID', this.#context.clusterIdText)
    const parsed = parseHexId(header(request, 'x-server-from') ?? '')
    const from = parsed === undefined ? undefined : memberId(parsed)
    if (!this.#isCompatible(request, response) || !this.#isAdmitted(from, request, response)) {
      request.resume()
      return
    }
    if (from !== undefined) {
      this.#rememberSender(from, request)
      this.#target.onPost(from, request)
    }
    const handled =
      path === '/raft/snapshot'
        ? this.#handleSnapshot(request, response)
        : this.#handleMessage(request, response)
    handled.catch((error: unknown) => {
      const reason = failureText(error)
      const { log, idText } = this.#context
      log.error('failed to respond to a peer', { 'local-member-id': idText, error: reason })
      request.socket.destroy()
    })
  }

  async #handleSnapshot(request: IncomingMessage, response: ServerResponse): Promise<void> {
    await this.#snapshots.receive(request, response)
    // A member that starts from a snapshot never sees the beginning of the Raft log.
    if (response.statusCode === 204) this.#context.history?.adopt(historyOf(request))
  }

  async #handleMessage(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { log, idText, observer } = this.#context
    const reject = (line: string, error: unknown, text: string): void => {
      const reason = failureText(error)
      log.warn(line, { 'local-member-id': idText, error: reason })
      observer?.receiveFailed(unmapIpv4(request.socket.remoteAddress ?? ''))
      if (!response.destroyed) sendPeerText(response, 400, text)
      request.resume()
    }
    let body: Uint8Array
    try {
      body = await readWhole(request, FRAME_BYTES_MAX)
    } catch (error) {
      reject('failed to read Raft message', error, 'error reading raft message')
      return
    }
    let message: Message
    try {
      message = Message.decode(body)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      reject('failed to unmarshal Raft message', error, 'error unmarshalling raft message')
      return
    }
    observer?.received(message.from, body.length)
    if (this.#context.isStopped()) {
      request.socket.destroy()
      return
    }
    switch (admit(this.#context, message)) {
      case 'removed-sender':
        // A member that forwards the message may not know of the removal yet, and would read a 403
        // as its own removal.
        if (header(request, 'x-server-from') !== idToHex(message.from)) break
        sendPeerMessage(response, 403, 'cannot process message from removed member')
        return
      case 'other-target':
        sendPeerMessage(response, 403, 'cannot process message to mismatch member')
        return
      case 'admitted':
        if (message.type === 'MsgApp') observer?.appendReceived(message.from, body.length)
        this.#context.deliver(message)
        break
      default:
        break
    }
    sendEmptyResponse(response, 204)
  }
}

const historyOf = (request: IncomingMessage): HistoryId =>
  parseHistoryId(header(request, HISTORY_HEADER))

function header(request: IncomingMessage, name: string): string | undefined {
  const value = request.headers[name]
  return Array.isArray(value) ? value[0] : value
}
