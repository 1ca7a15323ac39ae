// Goal: the log has the size of a slow range's response without encoding it again. Method: compare
// with the size of the encoded response.
import { expect, test } from 'vitest'
import { revision } from '../../../src/base/ids.js'
import { framedBytes } from '../../../src/core/mvcc/range/key-value-fields.js'
import { rangeResponseText } from '../../../src/member/observe/response-text.js'
import { preEncoded } from '../../../src/wire/codec.js'
import { KeyValue } from '../../../src/wire/mvccpb.js'
import { RangeResponse, ResponseHeader } from '../../../src/wire/rpc.js'

test.each([
  [],
  [0],
  [50, 127, 128],
  [100, 16_383, 20_000, 3_000_000],
])('the logged response size is exact for values of %j bytes', (...sizes) => {
  const kvs = sizes.map((size) =>
    preEncoded<KeyValue>(KeyValue.encode({ key: Buffer.from('k'), value: Buffer.alloc(size) })),
  )
  const reply = { kvs, more: true, count: 300, header: undefined }
  const header = ResponseHeader.create({ revision: revision(1000) })
  const { length } = RangeResponse.encode({ ...reply, header })
  const wanted = `range_response_count:${kvs.length} size:${length}`
  expect(rangeResponseText({ reply, revision: 1000 })).toBe(wanted)
  const framed = kvs.reduce((sum, kv) => sum + framedBytes((kv as unknown as Uint8Array).length), 0)
  const sent = { count: kvs.length, framedBytes: framed }
  expect(rangeResponseText({ reply: { ...reply, kvs: [] }, revision: 1000, sent })).toBe(wanted)
})
