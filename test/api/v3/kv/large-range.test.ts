// Goal: a large response has the same bytes whether it is encoded in chunks or at once.

import { expect, test } from 'vitest'
import { ChunkedMessage, rangeSegments } from '../../../../src/api/v3/kv/chunked-message.js'
import { bufferedKeyValues } from '../../../../src/api/v3/kv/key-value-sources.js'
import { KEY_VALUES_FIELD, rangeInParts } from '../../../../src/api/v3/kv/large-range.js'
import { ResponseScheduler } from '../../../../src/api/v3/kv/response-scheduler.js'
import { SendSlots } from '../../../../src/api/v3/kv/send-slots.js'
import { type Part, unpooled } from '../../../../src/base/bytes/buffer-pool.js'
import { framedBytes } from '../../../../src/core/mvcc/range/key-value-fields.js'
import { preEncoded, preEncodedField } from '../../../../src/wire/codec.js'
import { KeyValue } from '../../../../src/wire/mvccpb.js'
import { RangeResponse } from '../../../../src/wire/rpc.js'

const joined = (parts: readonly Part[]): Buffer => Buffer.concat(parts.map(unpooled))

const responseOf = (valueBytes: readonly number[]) => ({
  header: { clusterId: 2n ** 63n, memberId: 1n, revision: 7, raftTerm: 2 },
  kvs: valueBytes.map((bytes, at) =>
    preEncoded<KeyValue>(
      KeyValue.encode({ key: Buffer.from(`key-${at}`), value: new Uint8Array(bytes).fill(at) }),
    ),
  ),
  more: true,
  count: 2 ** 40,
})

test.each([
  ['small values', Array.from({ length: 5000 }, (_, at) => at % 300)],
  ['large values', [100_000, 5000, 4096, 4095, 1_500_000]],
  ['alternating sizes', Array.from({ length: 200 }, (_, at) => (at % 3 === 0 ? 10_000 : 50))],
  ['values just below the chunk size', [4080, ...Array.from({ length: 40 }, () => 4060)]],
])('%s', (_, sizes) => {
  const response = responseOf(sizes)
  const parts = rangeInParts(response as never)
  expect(parts?.length).toBeGreaterThan(1)
  const whole = RangeResponse.encode(response as never)
  expect(Buffer.compare(joined(parts ?? []), whole)).toBe(0)
})

test('streamed chunks have the same bytes, and the announced length', async () => {
  const response = responseOf([0, 127, 128, 100_000, 16_383, 16_384, 2_100_000, 4096])
  const kvs = [...(response.kvs as readonly unknown[] as readonly Uint8Array[])]
  const length = kvs.reduce((sum, kv) => sum + framedBytes(kv.length), 0)
  const field = { field: KEY_VALUES_FIELD, length }
  let taken = 0
  const source = bufferedKeyValues([...kvs], field, new ResponseScheduler(), (bytes) => {
    taken += bytes
  })
  const { header, more, count } = response
  const segments = rangeSegments({ header, more, count } as never, source)
  const pieces = new ChunkedMessage(segments, {
    slots: new SendSlots(1, () => undefined),
    client: 'a',
    header: undefined,
  })
  const parts: Part[] = []
  const next = (): Promise<readonly Part[]> =>
    new Promise((resolve) => pieces.next((given) => resolve(given as readonly Part[])))
  for (let given = await next(); given.length > 0; given = await next()) parts.push(...given)
  const whole = RangeResponse.encode(response as never)
  expect(pieces.length).toBe(whole.length)
  expect(Buffer.compare(joined(parts), whole)).toBe(0)
  expect(taken).toBe(kvs.reduce((sum, kv) => sum + kv.length, 0))
})

test('a small response is not split', () => {
  expect(rangeInParts(responseOf([100, 60_000]) as never)).toBeUndefined()
})

test.each([5, 100])('%i key-values that are already encoded are not encoded again', (count) => {
  const response = responseOf(Array.from({ length: count }, (_, at) => at + 50))
  const whole = RangeResponse.encode(response as never)
  const field = RangeResponse.encode({ kvs: response.kvs } as never)
  const encoded = { ...response, kvs: preEncodedField<KeyValue>(field) } as never
  expect(RangeResponse.encode(encoded)).toEqual(whole)
  const parts = rangeInParts(encoded)
  expect(parts?.[1] === field).toBe(count === 100)
  if (parts !== undefined) expect(Buffer.compare(joined(parts), whole)).toBe(0)
})
