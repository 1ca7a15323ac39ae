// Goal: the proxy passes events on in the bytes that it received, unless it must change them.
// Method: compare the selection from a received response with that from a copy of its events.
import { expect, test } from 'vitest'
import { revision } from '../../../../src/base/ids.js'
import { WATCH_KEEPING_BYTES } from '../../../../src/proxy/grpc/upstream/received-events.js'
import { SharedEvents } from '../../../../src/proxy/grpc/watch/shared-events.js'
import { Event, KeyValue } from '../../../../src/wire/mvccpb.js'
import { WatchCreateRequest, WatchResponse } from '../../../../src/wire/rpc.js'

const pair = (at: number) => KeyValue.create({ key: Uint8Array.of(at), modRevision: revision(at) })
const encoded = WatchResponse.encode({
  watchId: 7,
  events: [
    Event.create({ kv: pair(2) }),
    Event.create({ kv: pair(3), type: 'DELETE', prevKv: pair(2) }),
    Event.create({ kv: pair(3) }),
  ],
})
const withLateId = Uint8Array.from([...encoded, ...WatchResponse.encode({ watchId: 8 })])

test.each([
  ['all events', encoded, { prevKv: true }, true],
  ['a filter', encoded, { prevKv: true, filters: ['NODELETE'] }, false],
  ['no previous values', encoded, {}, false],
  ['a field after the events', withLateId, { prevKv: true }, false],
] as const)('%s', (_, message, options, isPassedOn) => {
  const { events } = WATCH_KEEPING_BYTES.response.decode(message)
  const request = WatchCreateRequest.create(options)
  for (const from of [2, 3]) {
    const selected = new SharedEvents(events).select(request, from)
    const copies = events.map((event) => ({ ...event }))
    expect(selected).toEqual(new SharedEvents(copies).select(request, from))
    expect(selected?.bytes.buffer === message.buffer).toBe(isPassedOn)
  }
})
