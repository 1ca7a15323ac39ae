// Goal: a captured request round-trips through readable JSON, and an invalid line names its field.
import { expect, test } from 'vitest'
import {
  messageFrom,
  plainOf,
} from '../../../../../src/cmd/etcdctl/commands/capture/message-json.js'
import { PutRequest, TxnRequest, WatchRequest } from '../../../../../src/wire/rpc.js'

const key = Buffer.from('k')
const messages = [
  [PutRequest, { key: Uint8Array.of(255, 0, 97), lease: -5n, prevKv: true }],
  [WatchRequest, { createRequest: { key, rangeEnd: Uint8Array.of(0), filters: ['NOPUT'] } }],
  [
    TxnRequest,
    {
      compare: [{ key, target: 'MOD', result: 'GREATER', modRevision: 0 }],
      success: [{ requestPut: { key, value: Buffer.from('12') } }],
    },
  ],
] as const

test('a message round-trips through JSON', () => {
  for (const [codec, init] of messages) {
    const message = codec.decode((codec as typeof PutRequest).encode(init as never))
    const text = JSON.stringify(plainOf(codec, message))
    const read = messageFrom(codec as never, JSON.parse(text))
    expect((codec as typeof PutRequest).encode(read as never)).toEqual(
      (codec as typeof PutRequest).encode(message as never),
    )
  }
})

test('invalid JSON fields are named in the error', () => {
  const read = (plain: object) => () => messageFrom(PutRequest as never, plain as never)
  expect(read({ keys: 'k' })).toThrow('unknown field "keys"')
  expect(read({ constructor: 'k' })).toThrow('unknown field "constructor"')
  expect(() => messageFrom(TxnRequest as never, { compare: [{ target: 'mod' }] })).toThrow(
    'expected "target" to be one of VERSION, CREATE, MOD, VALUE, LEASE, got "mod"',
  )
  expect(() => messageFrom(TxnRequest as never, { compare: [{ version: 1.5 }] })).toThrow(
    'expected "version" to be a whole number, got 1.5',
  )
  expect(read({ key: 5 })).toThrow('expected "key" to be a string, got 5')
  expect(read({ lease: '5x' })).toThrow('expected "lease" to be a whole number, got "5x"')
  expect(() => messageFrom(TxnRequest as never, { compare: {} })).toThrow(
    'expected "compare" to be a list, got {}',
  )
})
