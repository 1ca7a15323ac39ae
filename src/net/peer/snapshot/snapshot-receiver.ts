import type { IncomingMessage, ServerResponse } from 'node:http'
import { failureText } from '../../../base/failure-text.js'
import { goDuration } from '../../../base/format/go-duration.js'
import { humanSize } from '../../../base/format/human-size.js'
import { idToHex } from '../../../base/ids.js'
import { unmapIpv4 } from '../../../base/net/unmap-ipv4.js'
import { isNoSpace } from '../../../base/no-space.js'
import type { Message } from '../../../wire/raftpb.js'
import { sendPeerMessage, sendPeerText } from '../../http1/response/peer-response.js'
import { sendEmptyResponse } from '../../http1/response/send.js'
import type { PeerContext } from '../context/peer-context.js'
import { admit } from '../protocol/message-gate.js'
import { readSnapshotFrame, type SnapshotFrame } from './read-snapshot-frame.js'

const STOPPED = 'failed to process raft message (raft: stopped)'

/** The status and body of the response to a rejected upload. */
class Rejection extends Error {
  override readonly name = 'Rejection'
  readonly status: 400 | 403 | 500

  constructor(status: 400 | 403 | 500, text: string) {
    super(text)
    this.status = status
  }
}

/** Receives the snapshots that peers post. */
export class SnapshotReceiver {
  readonly #context: PeerContext
  #running = 0

  constructor(context: PeerContext) {
    this.#context = context
  }

  /**
   * Handles one upload from a sender that was already checked. Settles after the response is sent.
   */
  async receive(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { log, idText } = this.#context
    // Reading may stop early, and the response still needs the connection.
    const chunks = this.#withIdleTimeout(request, request.iterator({ destroyOnReturn: false }))
    const reject = (status: number, text: string): void => {
      log.warn('rejected an incoming snapshot', { 'local-member-id': idText, error: text })
      if (!response.destroyed) {
        if (status === 403) sendPeerMessage(response, status, text)
        else sendPeerText(response, status, text)
      }
      this.#discardRest(request)
    }
    if (this.#running >= this.#context.sizes.snapshotsMax) {
      reject(500, 'failed to save KV snapshot (too many snapshots at once)')
      return
    }
    this.#running++
    try {
      await this.#saveAndDeliver(await this.#readFrame(chunks, request), chunks)
      sendEmptyResponse(response, 204)
      this.#discardRest(request)
    } catch (error) {
      if (!(error instanceof Rejection)) throw error
      reject(error.status, error.message)
    } finally {
      this.#running--
    }
  }

  /**
   * Adds an idle timeout. Otherwise a sender whose machine died would block the next sender for as
   * long as the OS keeps its connection open.
   */
  #withIdleTimeout(
    request: IncomingMessage,
    chunks: AsyncIterator<Uint8Array>,
  ): Pick<AsyncIterator<Uint8Array>, 'next'> {
    const { snapshotIdleMs } = this.#context.timings
    const next = async (): Promise<IteratorResult<Uint8Array>> => {
      const giveUp = (): unknown => request.destroy(new Error('i/o timeout'))
      const cancelTimeout = this.#context.timers.later(snapshotIdleMs, giveUp)
      try {
        return await chunks.next()
      } finally {
        cancelTimeout()
      }
    }
    return { next }
  }

  async #readFrame(
    chunks: AsyncIterator<Uint8Array>,
    request: IncomingMessage,
  ): Promise<SnapshotFrame> {
    try {
      const frame = await readSnapshotFrame(chunks, this.#context.events)
      this.#context.observer?.received(frame.message.from, frame.frameBytes)
      return frame
    } catch (error) {
      this.#context.observer?.receiveFailed(unmapIpv4(request.socket.remoteAddress ?? ''))
      const text = failureText(error)
      if (isNoSpace(error)) throw new Rejection(500, `failed to save KV snapshot (${text})`)
      throw new Rejection(400, `failed to decode raft message (${text})`)
    }
  }

  async #saveAndDeliver(
    { message, data, rest }: SnapshotFrame,
    chunks: AsyncIterator<Uint8Array>,
  ): Promise<void> {
    const { log, idText, clock, observer, events } = this.#context
    const discardData = (error: unknown): never => {
      data?.discard()
      throw error
    }
    try {
      if (message.type !== 'MsgSnap') throw new Rejection(400, 'wrong raft message type')
      // etcd checks after the body. Checking first avoids storing the body of a rejected sender.
      this.#check(message)
    } catch (error) {
      discardData(error)
    }
    const startMs = clock.monotonicMs()
    const fields = {
      'local-member-id': idText,
      'remote-snapshot-sender-id': idToHex(message.from),
      'incoming-snapshot-index': message.snapshot?.metadata.index ?? 0,
    }
    log.info('receiving database snapshot', fields)
    observer?.snapshotReceiveStarted(message.from)
    let bytes = 0
    async function* body(): AsyncGenerator<Uint8Array> {
      if (rest.length > 0) yield rest
      bytes += rest.length
      for (let next = await chunks.next(); next.done !== true; next = await chunks.next()) {
        bytes += next.value.length
        yield next.value
      }
    }
    const ended = (outcome: 'finish' | 'failure'): void => {
      const seconds = (clock.monotonicMs() - startMs) / 1000
      observer?.snapshotReceiveEnded(message.from, outcome, seconds)
    }
    try {
      await events.receiveSnapshot(message, body(), data).catch(discardData)
      observer?.received(message.from, bytes)
      log.info('received and saved database snapshot', {
        ...fields,
        'incoming-snapshot-size-bytes': bytes,
        'incoming-snapshot-size': humanSize(bytes),
        'download-took': goDuration(clock.monotonicMs() - startMs),
      })
      // Meanwhile the sender may have been removed, or the transport stopped.
      this.#check(message)
      if (this.#context.isStopped()) throw new Rejection(500, STOPPED)
    } catch (error) {
      ended('failure')
      if (error instanceof Rejection) throw error
      const text = failureText(error)
      log.warn('failed to save incoming database snapshot', { ...fields, error: text })
      throw new Rejection(500, `failed to save KV snapshot (${text})`)
    }
    this.#context.deliver(message)
    ended('finish')
  }

  #check(message: Message): void {
    const admission = admit(this.#context, message)
    if (admission === 'removed-sender') {
      throw new Rejection(403, 'cannot process message from removed member')
    }
    if (admission === 'other-target') {
      throw new Rejection(403, 'cannot process message to mismatch member')
    }
  }

  /**
   * Discards the rest of the body for at most `lingerMs`, then closes the connection, so that the
   * sender sees our response instead of a reset.
   */
  #discardRest(request: IncomingMessage): void {
    if (request.complete || request.destroyed) return
    request.resume()
    const { timers, timings } = this.#context
    const settle = timers.later(timings.lingerMs, () => request.socket.destroy())
    request.once('end', settle)
    request.once('close', settle)
  }
}
