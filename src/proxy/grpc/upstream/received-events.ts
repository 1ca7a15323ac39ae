/** Keeps the bytes in which events arrived, so that the proxy need not encode them again. */
import { METHODS } from '../../../client/methods.js'
import type { WatchMethod } from '../../../client/watch/watch-group.js'
import type { Event } from '../../../wire/mvccpb.js'
import { Reader } from '../../../wire/reader.js'
import { WatchResponse } from '../../../wire/rpc.js'

/** The tag of WatchResponse.events (11). */
const EVENTS_TAG = 0x5a

/** Each message by its first event, which limits how long the message is retained. */
const messages = new WeakMap<Event, Uint8Array>()

/** The Watch method, for a client whose events are passed to `receivedEncoding`. */
export const WATCH_KEEPING_BYTES: WatchMethod = {
  ...METHODS.watch,
  response: {
    decode: (message) => {
      const response = WatchResponse.decode(message)
      const [first] = response.events
      if (first !== undefined) messages.set(first, message)
      return response
    },
  },
}

/**
 * The message whose last fields are exactly these events, and the offset of each of those fields.
 * Undefined if the events were changed, or did not arrive in that form.
 */
export function receivedEncoding(
  events: readonly Event[],
): Readonly<{ bytes: Uint8Array; offsets: readonly number[] }> | undefined {
  const bytes = events[0] && messages.get(events[0])
  if (bytes === undefined) return undefined
  const reader = new Reader(bytes)
  const offsets: number[] = []
  while (reader.position < bytes.length) {
    const { position } = reader
    const tag = reader.tag()
    if (tag === EVENTS_TAG) offsets.push(position)
    else if (offsets.length > 0) return undefined
    reader.skip(tag, bytes.length)
  }
  return offsets.length === events.length ? { bytes, offsets } : undefined
}
