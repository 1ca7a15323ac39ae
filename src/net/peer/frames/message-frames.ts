/**
 * The "message" stream: `u64 length; raftpb.Message`, for all types.
 */
import { Message } from '../../../wire/raftpb.js'
import { WireError } from '../../../wire/reader.js'
import type { Writer } from '../../../wire/writer.js'
import { FRAME_BYTES_MAX } from '../context/peer-limits.js'
import { FrameDecoder, readU64, StreamFormatError } from './frame-decoder.js'
import { closeU64, type FrameEncoder, openU64 } from './frame-encoder.js'

const LENGTH_BYTES = 8
const NO_BYTES: Uint8Array = new Uint8Array(0)
/** Heartbeats and their responses: the only messages that an idle member sends. */
const HEARTBEATS: ReadonlySet<Message['type']> = new Set(['MsgHeartbeat', 'MsgHeartbeatResp'])
const LINK_HEARTBEAT = Message.create({ type: 'MsgHeartbeat' })

/** Compares decoded values, because encoders differ in which zero fields they write. */
function isLinkHeartbeat(message: Message): boolean {
  return message.type === 'MsgHeartbeat' && message.from === 0n && message.to === 0n
}

export class MessageFrameEncoder implements FrameEncoder {
  /**
   * The last heartbeat or heartbeat response and its frame, cached because an idle member repeats
   * it.
   */
  #heartbeat: Message | undefined
  #heartbeatFrame = NO_BYTES

  message(message: Message, out: Writer): void {
    const { type, from, term, commit, context, reject, rejectHint } = message
    const isHeartbeat = HEARTBEATS.has(type)
    const last = this.#heartbeat
    // A stream has one receiver, and a heartbeat has no other fields to compare.
    if (isHeartbeat && context.length === 0 && last?.type === type) {
      const isSameSpace = last.reject === reject && last.rejectHint === rejectHint
      if (last.from === from && last.term === term && last.commit === commit && isSameSpace) {
        out.raw(this.#heartbeatFrame)
        return
      }
    }
    const start = openU64(out)
    Message.write(message, out)
    closeU64(out, start)
    if (!isHeartbeat || context.length > 0) return
    this.#heartbeat = message
    this.#heartbeatFrame = out.buffer.slice(start - LENGTH_BYTES, out.position)
  }

  linkHeartbeat(out: Writer): void {
    this.message(LINK_HEARTBEAT, out)
  }
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false
  return true
}

/** Decodes a Raft message from a peer. Throws StreamFormatError if it is malformed. */
export function decodeMessage(bytes: Uint8Array): Message {
  try {
    return Message.decode(bytes)
  } catch (error) {
    if (error instanceof WireError) throw new StreamFormatError(error.message)
    throw error
  }
}

export class MessageFrameDecoder extends FrameDecoder {
  /** The last heartbeat or heartbeat response, cached so that identical frames are decoded once. */
  #heartbeatFrame = NO_BYTES
  #heartbeat: Message | undefined

  protected override frameEnd(bytes: Uint8Array, start: number, end: number): number {
    if (end - start < LENGTH_BYTES) return -1
    const length = readU64(bytes, start)
    if (length > FRAME_BYTES_MAX) throw new StreamFormatError('rafthttp: error limit exceeded')
    const frameEnd = start + LENGTH_BYTES + length
    return frameEnd <= end ? frameEnd : -1
  }

  protected override decode(frame: Uint8Array): Message | undefined {
    if (isSame(frame, this.#heartbeatFrame)) return this.#heartbeat
    const message = decodeMessage(frame.subarray(LENGTH_BYTES))
    if (!HEARTBEATS.has(message.type)) return message
    this.#heartbeatFrame = frame
    this.#heartbeat = isLinkHeartbeat(message) ? undefined : message
    return this.#heartbeat
  }
}
