// Goal: a quiet watch stream does not retain its last events. Method: a stream with one response,
// which the test keeps as the suspended loops of a transport do.
import { expect, test, vi } from 'vitest'
import { Feed } from '../../../src/client/lease/feed.js'
import {
  type Watcher,
  WatchStream,
  type WatchStreamOptions,
} from '../../../src/client/watch/watch-stream.js'
import { Event } from '../../../src/wire/mvccpb.js'
import { WatchResponse } from '../../../src/wire/rpc.js'

test('a response has no events once they are delivered', async () => {
  const responses = new Feed<WatchResponse>(10)
  const stream = new WatchStream({
    stream: { responses, send: () => Promise.resolve() },
  } as unknown as WatchStreamOptions)
  const delivered: Event[] = []
  const onResponse = ({ events }: WatchResponse) => delivered.push(...events)
  stream.add({ onCreated: () => undefined, onResponse } as unknown as Watcher)
  const response = WatchResponse.create({ watchId: 1, events: [Event.create()] })
  responses.push(WatchResponse.create({ watchId: 1, created: true }))
  responses.push(response)
  await vi.waitFor(() => expect([delivered.length, response.events]).toEqual([1, []]))
})
