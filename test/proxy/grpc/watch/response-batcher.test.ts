// Goal: small responses of one iteration are joined, and nothing is reordered or made large.
// Method: record the revisions of each delivered response.
import { expect, test } from 'vitest'
import { revision } from '../../../../src/base/ids.js'
import { nextIteration } from '../../../../src/platform/timers.js'
import { ResponseBatcher } from '../../../../src/proxy/grpc/watch/response-batcher.js'
import { Event, KeyValue } from '../../../../src/wire/mvccpb.js'
import { ResponseHeader, WatchResponse } from '../../../../src/wire/rpc.js'

/** A response at a revision, with an event of that many bytes unless they are undefined. */
function responseAt(at: number, bytes?: number): WatchResponse {
  const kv = KeyValue.create({ modRevision: revision(at), value: new Uint8Array(bytes ?? 0) })
  const events = bytes === undefined ? [] : [Event.create({ kv })]
  return WatchResponse.create({ header: ResponseHeader.create({ revision: revision(at) }), events })
}

test.each([
  ['small events are joined', [1, 1, 1], ['3: 1,2,3']],
  ['a progress notification follows earlier events', [1, undefined, 1], ['1: 1', '2: ', '3: 3']],
  ['a batch has a limit', [12_000, 12_000, 12_000], ['2: 1,2', '3: 3']],
  ['a large event stays alone', [1, 100_000, 1], ['1: 1', '2: 2', '3: 3']],
])('%s', async (_name, sizes, expected) => {
  const delivered: string[] = []
  const batcher = new ResponseBatcher(({ header, events }) =>
    delivered.push(`${header?.revision}: ${events.map(({ kv }) => kv?.modRevision)}`),
  )
  for (const [at, bytes] of sizes.entries()) batcher.add(responseAt(at + 1, bytes))
  await nextIteration()
  expect(delivered).toEqual(expected)
})
