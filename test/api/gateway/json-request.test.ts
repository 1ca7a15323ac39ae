// Goal: the single-pass conversion of JSON requests gives the results of parsing the whole text first. Method: examples.
import { expect, test } from 'vitest'
import { encodeRequestShared } from '../../../src/api/gateway/json-request.js'
import { PutRequest, TxnRequest } from '../../../src/wire/rpc.js'

const put = (text: string) => PutRequest.decode(encodeRequestShared(PutRequest, text).slice())

test('the last of duplicate JSON fields wins', () => {
  const text =
    '{"key":"YWFh","value":"Yg==","lease":1,"key":"Yw==","value":null,"lease":2,"key":[100]}'
  expect(put(text)).toEqual(PutRequest.create({ key: Uint8Array.of(100), lease: 2n as never }))
  const txn = encodeRequestShared(TxnRequest, '{"success":[{},{}],"failure":[{}],"success":[{}]}')
  expect(TxnRequest.decode(txn)).toMatchObject({ success: [{}], failure: [{}] })
})

test('a syntax error takes precedence over an earlier mismatch with the schema', () => {
  expect(() => put('{"key":true}')).toThrow('invalid value for bytes field key')
  expect(() => put('{"key":true,"x":[1,]}')).toThrow(
    "invalid character ']' looking for beginning of value",
  )
})

test('unknown fields are checked and skipped', () => {
  expect(put('{"x":[{},{"a":[[],null]}],"key":"YQ=="}').key).toEqual(Uint8Array.of(97))
  expect(() => put('{"x":[{} {}]}')).toThrow('after array element')
  expect(() => put(`{"x":${'['.repeat(2000)}`)).toThrow('exceeded max depth')
})
