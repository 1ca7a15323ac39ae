import type { ClientRequest, IncomingMessage } from 'node:http'
import { isError } from '../../../base/any-realm.js'
import type { LargeBytes } from '../../../base/bytes/large-bytes.js'
import { humanSize } from '../../../base/format/human-size.js'
import { idToHex, type MemberId } from '../../../base/ids.js'
import { InvariantViolation } from '../../../base/invariant.js'
import type { SnapshotBody } from '../../../ports/peer-network.js'
import type { Message } from '../../../wire/raftpb.js'
import { readWhole } from '../../http1/request/read-body.js'
import type { PeerContext } from '../context/peer-context.js'
import { ERROR_BODY_BYTES_MAX } from '../context/peer-limits.js'
import type { PeerStatus } from '../context/peer-status.js'
import type { UrlPicker } from '../context/url-picker.js'
import { networkErrorText } from '../http/dial.js'
import type { DialUrl } from '../http/dial-url.js'
import { openPeerRequest } from '../http/peer-request.js'
import { peerHeaders } from '../protocol/peer-headers.js'
import { postFailure } from '../protocol/post-response.js'
import { snapshotFrame } from './snapshot-frame.js'

/** Timeout for the response body after the headers have arrived. */
const RESPONSE_BODY_TIMEOUT_MS = 5000

interface SnapshotSenderOptions {
  readonly context: PeerContext
  readonly peerId: MemberId
  readonly status: PeerStatus
  readonly picker: UrlPicker
}

/** Posts snapshots: first the Raft message, then the backend's content, with backpressure. */
export class SnapshotSender {
  readonly #options: SnapshotSenderOptions
  readonly #running = new Set<ClientRequest>()
  #isStopped = false

  constructor(options: SnapshotSenderOptions) {
    this.#options = options
  }

  stop(): void {
    this.#isStopped = true
    for (const request of this.#running) request.destroy(new Error('stopped'))
  }

  /** Sends one snapshot and settles after reporting the outcome. Always closes the body. */
  async send(message: Message, body: SnapshotBody, data?: LargeBytes): Promise<void> {
    const { context, peerId, picker } = this.#options
    const startMs = context.clock.monotonicMs()
    const url = picker.pick()
    const fields = {
      'snapshot-index': message.snapshot?.metadata.index ?? 0,
      'remote-peer-id': idToHex(peerId),
    }
    context.log.info('sending database snapshot', fields)
    context.observer?.snapshotSendStarted(peerId)
    let bytes = 0
    let failure: string | undefined
    try {
      const request = openPeerRequest(url, {
        method: 'POST',
        path: '/raft/snapshot',
        headers: { 'Content-Type': 'application/octet-stream', ...peerHeaders(context) },
        agent: context,
      })
      this.#running.add(request)
      try {
        const result = this.#readResponse(request, url)
        bytes = await this.#upload(request, snapshotFrame(message, data), body, result)
        failure = await result
      } finally {
        this.#running.delete(request)
        request.destroy()
      }
    } catch (error) {
      if (error instanceof InvariantViolation) throw error
      failure = isError(error) ? networkErrorText(error) : String(error)
    } finally {
      body.close()
    }
    const seconds = (context.clock.monotonicMs() - startMs) / 1000
    this.#report(failure, { url, bytes, seconds, fields })
  }

  /** Writes the message and the body. Stops without an error if the peer responds early. */
  async #upload(
    request: ClientRequest,
    frame: Iterable<Uint8Array>,
    body: SnapshotBody,
    result: Promise<unknown>,
  ): Promise<number> {
    const { timers, timings } = this.#options.context
    let bytes = 0
    let hasResponded = false
    const responded = result.then(
      () => {
        hasResponded = true
      },
      () => {
        hasResponded = true
      },
    )
    request.setTimeout(timings.snapshotIdleMs, () => request.destroy(new Error('i/o timeout')))
    let canWrite = true
    for (const chunk of frame) {
      if (bytes > 0) {
        // A fast receiver never makes a write wait, and each chunk takes time to encode.
        const nextIteration = new Promise<void>((resolve) => timers.later(0, resolve))
        if (!canWrite) await Promise.race([drained(request), responded])
        await nextIteration
        if (hasResponded) break
      }
      bytes += chunk.length
      canWrite = request.write(chunk)
    }
    while (!hasResponded) {
      if (!canWrite) await Promise.race([drained(request), responded])
      const chunk = hasResponded ? undefined : await body.next()
      if (chunk === undefined) break
      bytes += chunk.length
      if (chunk.length > 0) canWrite = request.write(chunk)
    }
    request.setTimeout(timings.snapshotResponseMs)
    if (!hasResponded) request.end()
    return bytes
  }

  /** Resolves to the peer's error message, or to undefined if it accepted the snapshot. */
  #readResponse(request: ClientRequest, url: DialUrl): Promise<string | undefined> {
    const { context, peerId } = this.#options
    const result = new Promise<string | undefined>((resolve, reject) => {
      request.on('error', reject)
      request.on('close', () => reject(new Error('unexpected EOF')))
      request.on('response', (response: IncomingMessage) => {
        const cancelTimeout = context.timers.later(
          Math.min(RESPONSE_BODY_TIMEOUT_MS, context.timings.snapshotResponseMs),
          () => response.destroy(new Error('i/o timeout')),
        )
        readWhole(response, ERROR_BODY_BYTES_MAX)
          .then((body) =>
            resolve(
              postFailure(context, peerId, {
                sender: context.id,
                status: response.statusCode ?? 0,
                body: body.toString('latin1'),
                clusterIdText: String(response.headers['x-etcd-cluster-id'] ?? ''),
                address: `${url.protocol}//${url.host}/raft/snapshot`,
              }),
            ),
          )
          .catch(reject)
          .finally(cancelTimeout)
      })
    })
    // The promise is awaited only after the upload. Avoid an unhandled rejection until then.
    result.catch(() => undefined)
    return result
  }

  #report(
    failure: string | undefined,
    sent: Readonly<{
      url: DialUrl
      bytes: number
      seconds: number
      fields: Record<string, unknown>
    }>,
  ): void {
    const { context, peerId, status, picker } = this.#options
    const outcome = failure === undefined ? 'finish' : 'failure'
    context.observer?.snapshotSendEnded(peerId, outcome, sent.seconds)
    const fields = { ...sent.fields, bytes: sent.bytes, size: humanSize(sent.bytes) }
    if (failure === undefined) {
      context.log.info('sent database snapshot', fields)
      context.observer?.sent(peerId, sent.bytes)
      if (!this.#isStopped) status.activate()
    } else {
      context.log.warn('failed to send database snapshot', { ...fields, error: failure })
      context.observer?.sendFailed(peerId)
      picker.unreachable(sent.url)
      status.onRequestFailed({ source: 'sendMsgSnap', action: 'post', reason: failure })
    }
    if (this.#isStopped) return
    if (failure !== undefined) context.events.unreachable(peerId)
    context.events.snapshotSent(peerId, outcome)
  }
}

function drained(request: ClientRequest): Promise<void> {
  return new Promise((resolve) => {
    const settle = (): void => {
      request.off('drain', settle)
      request.off('close', settle)
      resolve()
    }
    request.on('drain', settle)
    request.on('close', settle)
  })
}
