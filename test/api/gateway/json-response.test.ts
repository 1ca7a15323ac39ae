// Goal: responses are encoded as jsonpb encodes them, for any message content.
import { expect, test } from 'vitest'
import { ChunkedJsonEncoder, messageText } from '../../../src/api/gateway/json-response.js'
import { revision } from '../../../src/base/ids.js'
import { type Codec, define, string } from '../../../src/wire/codec.js'
import * as rpc from '../../../src/wire/rpc.js'

const textOf = (codec: Codec<unknown, never>, message: object): string =>
  messageText(codec as never, codec.encode(message as never))
const bytes = (text: string): Uint8Array => Buffer.from(text)

test('fields with zero values are omitted', () => {
  expect(textOf(rpc.PutResponse, {})).toBe('{}')
  expect(textOf(rpc.RangeResponse, { header: rpc.ResponseHeader.create(), count: 0 })).toBe(
    '{"header":{}}',
  )
  // Another encoder may write zero values explicitly.
  expect(messageText(rpc.RangeResponse, Uint8Array.of(3 * 8, 0, 4 * 8, 7))).toBe('{"count":"7"}')
})

test('repeated fields are arrays, before and after other fields', () => {
  const kvs = [
    {
      key: bytes('a'),
      createRevision: 2,
      modRevision: 3,
      version: 2,
      value: bytes('foo'),
      lease: -5n,
    },
    { key: bytes('b'), createRevision: 4, modRevision: 4, version: 1 },
  ].map((kv) => ({ value: bytes(''), lease: 0n, ...kv }))
  expect(textOf(rpc.RangeResponse, { kvs, more: true, count: 9 })).toBe(
    '{"kvs":[{"key":"YQ==","create_revision":"2","mod_revision":"3","version":"2","value":"Zm9v","lease":"-5"},' +
      '{"key":"Yg==","create_revision":"4","mod_revision":"4","version":"1"}],"more":true,"count":"9"}',
  )
  expect(textOf(rpc.RangeResponse, { kvs: kvs.slice(1) })).toMatch(/"version":"1"\}\]\}$/)
})

test('each response is encoded with its own cluster id', () => {
  for (const clusterId of [1n, 2n ** 64n - 1n, 1n, 0n]) {
    const text = clusterId === 0n ? '{}' : `{"cluster_id":"${clusterId}"}`
    expect(textOf(rpc.ResponseHeader, { clusterId })).toBe(text)
  }
})

test('unknown fields are skipped', () => {
  const newer = define('test.Newer', { more: string(1), name: string(2) })
  const older = define('test.Older', { name: string(2) })
  expect(messageText(older, newer.encode({ more: 'x', name: 'a"b' }))).toBe('{"name":"a\\"b"}')
})

test('a chunked message gives the same JSON for any split between fields', () => {
  const kv = { value: bytes('x'), lease: 0n, createRevision: 4, modRevision: 4, version: 1 }
  const fields = [
    { header: rpc.ResponseHeader.create({ revision: revision(5) }) },
    ...['a', 'b', 'c'].map((key) => ({ kvs: [{ ...kv, key: bytes(key) }] })),
    { more: true },
    { count: 9 },
  ].map((field) => rpc.RangeResponse.encode(field as never))
  const whole = messageText(rpc.RangeResponse, Buffer.concat(fields))
  for (let cuts = 0; cuts < 2 ** fields.length; cuts++) {
    const pieces: Uint8Array[][] = [[]]
    fields.forEach((field, at) => {
      pieces.at(-1)?.push(field)
      if ((cuts >> at) & 1) pieces.push([])
    })
    const text = new ChunkedJsonEncoder(rpc.RangeResponse)
    const all = pieces.map((piece) => text.add(Buffer.concat(piece))).join('')
    expect(all + text.end()).toBe(whole)
  }
  expect(new ChunkedJsonEncoder(rpc.RangeResponse).end()).toBe('{}')
})
