// Goal: a large stream response has the same JSON in chunks as in one string. Method: compare them.
import { expect, test } from 'vitest'
import { chunkedText, chunkSizes, messageText } from '../../../src/api/gateway/json-response.js'
import { Event, KeyValue } from '../../../src/wire/mvccpb.js'
import { WatchResponse } from '../../../src/wire/rpc.js'

test('the chunks of a watch response add up to its JSON', () => {
  const events = [20_000, 0, 20_000, 70_000, 1, 3].map((bytes) =>
    Event.create({ kv: KeyValue.create({ value: new Uint8Array(bytes) }) }),
  )
  const encoded = WatchResponse.encode({ watchId: 3, cancelReason: 'é', fragment: true, events })
  const chunks = [...chunkedText(WatchResponse, encoded)]
  expect(chunks).toHaveLength(4)
  const sizes = chunks.map((text) => Buffer.byteLength(text))
  expect([...chunkSizes(WatchResponse, encoded)]).toEqual(sizes)
  expect(chunks.join('')).toBe(messageText(WatchResponse, encoded))
})
