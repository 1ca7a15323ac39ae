/**
 * The `SEND` frame, which carries one response for many calls, so that a watch event crosses to a
 * thread once. A small response is the first `number` bytes of the payload, and a large one is the
 * body. An entry for each call follows: its slot, and with a body also the length and the bytes of
 * a prefix, because the responses of one event begin with different watch ids.
 */
import {
  bytesOf,
  type Part,
  POOLED_BYTES_MIN,
  releaseParts,
  unpooled,
} from '../../base/bytes/buffer-pool.js'
import type { Writer } from '../../wire/writer.js'
import { BODY_MEMORY, type FrameHeader, readUint32, writeUint32 } from './frame-header.js'
import { TO_WORKER } from './frame-kinds.js'
import { type FrameLink, lengthOf } from './frame-link.js'

/** Added to a slot in place of a `SYNC` frame, which would end the shared frame. */
const NEEDS_SYNC = 0x8000_0000
/** A longer first part belongs to the body. */
const PREFIX_BYTES_MAX = 255
const NO_PREFIX = new Uint8Array(0)

/** Sends a response of a streaming call to its thread, and takes over the parts. */
export function sendResponse(
  link: FrameLink,
  slot: number,
  parts: readonly Part[],
  needsSync: boolean,
): void {
  const entry = slot + (needsSync ? NEEDS_SYNC : 0)
  const length = lengthOf(parts)
  if (length - prefixOf(parts).length >= POOLED_BYTES_MIN) {
    sendLarge(link, entry, parts)
    return
  }
  const isRepeated = link.lastKey === parts
  const writer = isRepeated ? link.reopen() : link.begin(TO_WORKER.SEND, 0, 0, length)
  if (!isRepeated) for (const part of parts) writer.raw(bytesOf(part))
  releaseParts(parts)
  writeEntry(writer, entry)
  link.end(parts)
}

function sendLarge(link: FrameLink, entry: number, parts: readonly Part[]): void {
  const prefix = prefixOf(parts)
  const body = parts.slice(prefix === NO_PREFIX ? 0 : 1)
  const { lastKey } = link
  const isRepeated =
    lastKey?.length === body.length && lastKey.every((part, at) => part === body[at])
  if (!isRepeated) link.attach(body, BODY_MEMORY.POOLED)
  const writer = isRepeated ? link.reopen() : link.begin(TO_WORKER.SEND, 0, 0)
  writeEntry(writer, entry)
  writer.byte(prefix.length)
  writer.raw(bytesOf(prefix))
  link.end(body)
}

function prefixOf(parts: readonly Part[]): Part {
  const first = parts[0] ?? NO_PREFIX
  return first.length <= PREFIX_BYTES_MAX ? first : NO_PREFIX
}

function writeEntry(writer: Writer, entry: number): void {
  writer.reserve(4)
  writeUint32(writer.buffer, writer.position, entry)
  writer.position += 4
}

/** Passes the response of a `SEND` frame to each of its calls. `send` takes over the parts. */
export function receiveResponses(
  { body, number }: FrameHeader,
  payload: Uint8Array,
  send: (slot: number, parts: readonly Part[], needsSync: boolean) => void,
): void {
  let shared: readonly Part[] = body ?? [payload.subarray(0, number)]
  for (let at = number; at < payload.length; ) {
    const entry = readUint32(payload, at)
    let parts = shared
    at += 4
    if (body !== undefined) {
      const prefix = payload.subarray(at + 1, at + 1 + (payload[at] as number))
      at += 1 + prefix.length
      // A pooled buffer has one owner.
      if (shared === body && at < payload.length) shared = body.map(unpooled)
      parts = [prefix, ...shared]
    }
    send(entry & ~NEEDS_SYNC, parts, entry >= NEEDS_SYNC)
  }
}
