// Goal: a wrapped v2 request is a range request to etcd, and the same v2 request to this program. Method: round trips.
import { expect, test } from 'vitest'
import { requestId } from '../../src/base/ids.js'
import { openEntry } from '../../src/wire/raft-envelope.js'
import { InternalRaftRequest } from '../../src/wire/raft-request.js'
import { RangeRequest } from '../../src/wire/rpc.js'
import { V2Request } from '../../src/wire/v2-request.js'
import { unwrapV2, wrapV2 } from '../../src/wire/wrapped-v2.js'

test('a wrapped v2 request is a range request with its id, and opens as before', () => {
  const ID = requestId(7n)
  const data = V2Request.encode({ ID, Method: 'PUT', Path: '/1/a', Val: 'b' })
  const wrapped = wrapV2(data, ID)
  expect(InternalRaftRequest.decode(wrapped)).toMatchObject({
    v2: undefined,
    range: {},
    header: { ID },
  })
  expect([...unwrapV2(wrapped)]).toEqual([...data])
  expect(openEntry(wrapped)).toEqual(openEntry(data))
})

test('other payloads are not unwrapped', () => {
  const range = InternalRaftRequest.encode({
    range: RangeRequest.create({ key: Uint8Array.of(0, 1) }),
  })
  for (const data of [new Uint8Array(), range, range.subarray(0, 3)]) {
    expect(unwrapV2(data)).toBe(data)
  }
})
