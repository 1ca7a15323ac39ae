import type { ClientRequest, IncomingMessage } from 'node:http'
import { failureText } from '../../../base/failure-text.js'
import { failpoint } from '../../../base/fault-injection/failpoints.js'
import { idToHex, type MemberId } from '../../../base/ids.js'
import { invariant } from '../../../base/invariant.js'
import { lacksV2Api, parseVersion } from '../../../core/membership/cluster-version.js'
import type { LogFields } from '../../../ports/log.js'
import type { Message } from '../../../wire/raftpb.js'
import { HISTORY_MISMATCH } from '../context/history-id.js'
import type { PeerContext } from '../context/peer-context.js'
import { KEY_REQUIRED } from '../context/peer-gate.js'
import { ERROR_BODY_BYTES_MAX, IDLE_CHECKS } from '../context/peer-limits.js'
import type { PeerStatus } from '../context/peer-status.js'
import type { UrlPicker } from '../context/url-picker.js'
import { AppendFrameDecoder } from '../frames/append-frames.js'
import type { FrameDecoder, FrameSink } from '../frames/frame-decoder.js'
import { MessageFrameDecoder } from '../frames/message-frames.js'
import { networkErrorText } from '../http/dial.js'
import type { DialUrl } from '../http/dial-url.js'
import { callPeer, openPeerRequest } from '../http/peer-request.js'
import {
  CLUSTER_ID_MISMATCH,
  INCOMPATIBLE_VERSION,
  programOf,
  supportsStreams,
} from '../protocol/compatibility.js'
import { admit } from '../protocol/message-gate.js'
import { peerHeaders } from '../protocol/peer-headers.js'
import { STREAM_NAMES, STREAM_PATHS, type StreamKind } from './stream-kind.js'

interface StreamReaderOptions {
  readonly context: PeerContext
  readonly kind: StreamKind
  readonly peerId: MemberId
  readonly status: PeerStatus
  readonly picker: UrlPicker
}

/**
 * Keeps one incoming stream from a peer connected and delivers its messages. States: waiting (for
 * the next dial) → dialling → reading → waiting …; stopped is final.
 */
export class StreamReader {
  readonly #options: StreamReaderOptions
  #attempt: StreamAttempt | undefined
  #cancelRedial: (() => void) | undefined
  #announcement: { abort(): void } | undefined
  #lastDialMs = Number.NEGATIVE_INFINITY
  #isStopped = false

  constructor(options: StreamReaderOptions) {
    this.#options = options
    options.context.log.info('started stream reader with remote peer', this.#fields())
    this.#dial()
  }

  /** Whether the stream is established. */
  get isReading(): boolean {
    return this.#attempt?.isReading ?? false
  }

  /** Drops the connection and dials again. */
  redial(): void {
    if (this.#attempt === undefined) return
    this.#attempt.abort()
    this.#onAttemptEnded()
  }

  /** Dials again if the peer must prove a key that it has not proved on this stream. */
  checkKey(): void {
    if (this.#attempt?.isPinOutdated === true) this.redial()
  }

  stop(): void {
    if (this.#isStopped) return
    this.#isStopped = true
    this.#cancelRedial?.()
    this.#attempt?.abort()
    this.#announcement?.abort()
    this.#options.context.log.info('stopped stream reader with remote peer', this.#fields())
  }

  #dial(): void {
    const isWaiting = this.#attempt === undefined && !this.#isStopped
    invariant(isWaiting, 'a stream reader has at most one connection, and none after its stop')
    this.#lastDialMs = this.#options.context.clock.monotonicMs()
    this.#attempt = new StreamAttempt(this.#options, () => this.#onAttemptEnded())
  }

  /**
   * Names the cluster to a process that may lack the peer's key, in a request without data. A
   * process without data must learn that a cluster expects it, or it could bootstrap a second one.
   */
  #announce(url: DialUrl): void {
    const { context, kind } = this.#options
    if (kind !== 'message' || this.#announcement !== undefined) return
    const call = callPeer({
      url,
      method: 'GET',
      path: '/raft/probing',
      headers: peerHeaders(context),
      agent: { ...context, pinOf: undefined },
      timers: context.timers,
      timeoutMs: context.dialTimeoutMs,
      responseBytesMax: ERROR_BODY_BYTES_MAX,
    })
    this.#announcement = call
    const onSettled = (): void => {
      this.#announcement = undefined
    }
    call.then(onSettled, onSettled)
  }

  #onAttemptEnded(): void {
    const unprovedUrl = this.#attempt?.unprovedUrl
    this.#attempt = undefined
    if (this.#isStopped) return
    if (unprovedUrl !== undefined) this.#announce(unprovedUrl)
    const { clock, timers, timings } = this.#options.context
    const sinceDial = clock.monotonicMs() - this.#lastDialMs
    const delayMs = Math.max(0, timings.dialRetryMs - sinceDial)
    this.#cancelRedial = timers.later(delayMs, () => this.#dial())
  }

  #fields(): LogFields {
    return {
      'stream-reader-type': STREAM_NAMES[this.#options.kind],
      'local-member-id': this.#options.context.idText,
      'remote-peer-id': idToHex(this.#options.peerId),
    }
  }
}

/** One dial and its stream. Calls `onEnded` once when it ends, unless `abort` ended it. */
class StreamAttempt implements FrameSink {
  readonly #options: StreamReaderOptions
  readonly #onEnded: () => void
  readonly #url: DialUrl
  #request: ClientRequest | undefined
  #decoder: FrameDecoder | undefined
  #rejection: { readonly status: number; readonly clusterId: string; body: string } | undefined
  /** The name of the pin with which the peer was dialed, if any. */
  #pinName: string | undefined
  #hasResponse = false
  #hasEnded = false
  #isRefused = false
  #receivedBytes = 0
  #heartbeatBytes = 0
  #stopIdleChecks: (() => void) | undefined
  /** Consecutive idle checks that found no new data. */
  #idleCheckCount = 0

  constructor(options: StreamReaderOptions, onEnded: () => void) {
    this.#options = options
    this.#onEnded = onEnded
    this.#url = options.picker.pick()
    // Deferred, so that the caller has this object before anything can fail.
    queueMicrotask(() => {
      if (!this.#hasEnded) this.#start()
    })
  }

  get isReading(): boolean {
    return this.#decoder !== undefined && !this.#hasEnded
  }

  get isPinOutdated(): boolean {
    const pin = this.#options.context.pinOf?.(this.#url)
    return pin !== undefined && pin.name !== this.#pinName
  }

  /** The URL, if a key was required there, and a process may have failed to prove it. */
  get unprovedUrl(): DialUrl | undefined {
    const isUnproved = this.#pinName !== undefined && !this.#hasResponse && !this.#isRefused
    return isUnproved ? this.#url : undefined
  }

  abort(): void {
    this.#hasEnded = true
    this.#stopIdleChecks?.()
    if (this.#decoder !== undefined) this.#options.status.onStreamClosed()
    this.#decoder?.stop()
    this.#decoder = undefined
    this.#request?.destroy()
  }

  #start(): void {
    const { context, kind, peerId } = this.#options
    const path = `${STREAM_PATHS[kind]}/${context.idText}`
    context.log.debug('dial stream reader', {
      from: context.idText,
      to: idToHex(peerId),
      address: `${this.#url.protocol}//${this.#url.host}${path}`,
    })
    const headers = { ...peerHeaders(context), 'X-Raft-To': idToHex(peerId) }
    this.#pinName = context.pinOf?.(this.#url)?.name
    let request: ClientRequest
    try {
      request = openPeerRequest(this.#url, { method: 'GET', path, headers, agent: context })
    } catch (error) {
      this.#fail(failureText(error))
      return
    }
    this.#request = request
    this.#stopIdleChecks = context.idleChecks.add(() => this.#checkIdle(request))
    request.on('response', (response) => this.#onResponse(response))
    request.on('error', (error: NodeJS.ErrnoException) => {
      this.#isRefused = error.code === 'ECONNREFUSED'
      if (this.#isRefused && !this.#hasEnded) this.#options.status.onDialRefused()
      this.#onClosed(error.message === 'socket hang up' ? 'EOF' : networkErrorText(error))
    })
    request.on('close', () => this.#onClosed('EOF'))
    // Node.js would send `Connection: close`, which etcd does not.
    request.removeHeader('Connection')
    request.end()
  }

  /** Replaces the socket's own timeout, which would be reset for every message. */
  #checkIdle(request: ClientRequest): void {
    if (request.socket?.connecting === true) return
    this.#idleCheckCount++
    if (this.#idleCheckCount > IDLE_CHECKS) request.destroy(new Error('i/o timeout'))
  }

  #onClosed(reason: string): void {
    // A rejection that ended the attempt has been logged already.
    if (this.#hasEnded) return
    this.#fail(this.#rejection === undefined ? reason : this.#rejectionText())
  }

  readonly #onData = (bytes: Buffer): void => {
    this.#idleCheckCount = 0
    if (this.#hasEnded) return
    try {
      this.#onBody(bytes)
    } catch (error) {
      this.#fail(failureText(error))
    }
    const { observer } = this.#options.context
    if (this.#receivedBytes > 0) observer?.received(this.#options.peerId, this.#receivedBytes)
    if (this.#heartbeatBytes > 0) observer?.received(0n as MemberId, this.#heartbeatBytes)
    this.#receivedBytes = 0
    this.#heartbeatBytes = 0
  }

  #onResponse(response: IncomingMessage): void {
    if (this.#hasEnded) return
    this.#idleCheckCount = 0
    this.#hasResponse = true
    response.on('data', this.#onData)
    const status = response.statusCode ?? 0
    const fields = Object.entries(response.headers)
    const headers = new Map(fields.map(([name, value]) => [name, String(value)]))
    if (!supportsStreams(headers.get('x-server-version'))) {
      this.#options.picker.unreachable(this.#url)
      this.#end()
      return
    }
    if (status !== 200) {
      const clusterId = headers.get('x-etcd-cluster-id') ?? ''
      this.#rejection = { status, clusterId, body: '' }
      return
    }
    const { context, kind, peerId, status: peerStatus } = this.#options
    this.#decoder =
      kind === 'append'
        ? new AppendFrameDecoder({ remoteId: peerId, localId: context.id }, this, context.sizes)
        : new MessageFrameDecoder(this, context.sizes)
    peerStatus.program = programOf(headers)
    peerStatus.ignoresBackendRequests = headers.get('x-server-sends') !== 'backend'
    peerStatus.ignoresSortedExpiry = headers.get('x-server-expiry') !== 'sorted'
    peerStatus.version = headers.get('x-server-version')
    peerStatus.etcdVersion = peerStatus.program === 'etcd' ? peerStatus.version : undefined
    peerStatus.lacksV2Api = lacksV2Api(parseVersion(peerStatus.etcdVersion ?? ''))
    peerStatus.onStreamOpened()
    context.log.info('established TCP streaming connection with remote peer', this.#fields())
  }

  #onBody(bytes: Buffer): void {
    if (this.#decoder !== undefined) {
      this.#decoder.feed(bytes)
      return
    }
    const rejection = this.#rejection
    if (rejection === undefined || rejection.body.length >= ERROR_BODY_BYTES_MAX) return
    rejection.body += bytes.toString('latin1', 0, ERROR_BODY_BYTES_MAX)
  }

  onFrame(message: Message | undefined, size: number): void {
    if (message === undefined) {
      this.#heartbeatBytes += size
      return
    }
    if (failpoint('raftDropHeartbeat')) return
    const { context, peerId } = this.#options
    this.#receivedBytes += size
    if (admit(context, message, peerId) !== 'admitted') return
    if (message.type === 'MsgApp') context.observer?.appendReceived(message.from, size)
    context.deliver(message)
  }

  /** The error message for a stream request that got a status other than 200. */
  #rejectionText(): string {
    const { context, peerId } = this.#options
    const rejection = this.#rejection ?? { status: 0, clusterId: '', body: '' }
    const peer = idToHex(peerId)
    const ids = { 'local-member-id': context.idText, 'remote-peer-id': peer }
    switch (rejection.status) {
      case 410:
        context.reportRemoved()
        return 'the member has been permanently removed from the cluster'
      case 404:
        return `peer ${peer} failed to find local node ${context.idText}`
      case 412:
        break
      default:
        return `unhandled http status ${rejection.status}`
    }
    const body = rejection.body.replace(/\n$/, '')
    if (body === INCOMPATIBLE_VERSION) {
      const line = 'request sent was ignored by remote peer due to server version incompatibility'
      context.log.warn(line, { ...ids, error: body })
      return body
    }
    if (body === HISTORY_MISMATCH) {
      context.history?.reportMismatch(peer)
      return body
    }
    if (body.startsWith(KEY_REQUIRED)) {
      context.gate?.reportRejection(peerId, body)
      return KEY_REQUIRED
    }
    if (body === CLUSTER_ID_MISMATCH) {
      context.log.warn('request sent was ignored by remote peer due to cluster ID mismatch', {
        ...ids,
        'remote-peer-cluster-id': rejection.clusterId,
        'local-member-cluster-id': context.clusterIdText,
        error: body,
      })
      this.#logMismatchHint(ids)
      return body
    }
    return `unhandled error ${JSON.stringify(rejection.body)} when precondition failed`
  }

  /** Logs, once per peer, how to fix a cluster ID mismatch. */
  #logMismatchHint(ids: LogFields): void {
    const { context, status } = this.#options
    if (status.isForeign) return
    status.isForeign = true
    context.log.warn(
      'the peer belongs to a different cluster: use the same --initial-cluster and ' +
        '--initial-cluster-token on both, then move away the data directory of the ' +
        'misconfigured member, which may be either one, and restart it. After a restore, ' +
        'restore all members again with one version of etcdutl, one backup and the same flags',
      ids,
    )
  }

  /** Ends the attempt with an error. EOF on an established stream does not deactivate the peer. */
  #fail(reason: string): void {
    if (this.#hasEnded) return
    this.#hasEnded = true
    const { status, kind, context, picker } = this.#options
    const source = STREAM_NAMES[kind]
    if (this.#decoder === undefined) {
      picker.unreachable(this.#url)
      status.wasDialRefused = this.#isRefused
      status.deactivate({ source, action: 'dial', reason })
    } else {
      const error = reason
      context.log.warn('lost TCP streaming connection with remote peer', {
        ...this.#fields(),
        error,
      })
      if (reason !== 'EOF') status.deactivate({ source, action: 'read', reason })
    }
    this.#end()
  }

  #end(): void {
    this.abort()
    this.#onEnded()
  }

  #fields(): LogFields {
    return {
      'stream-reader-type': STREAM_NAMES[this.#options.kind],
      'local-member-id': this.#options.context.idText,
      'remote-peer-id': idToHex(this.#options.peerId),
    }
  }
}
