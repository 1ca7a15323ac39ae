// Goal: the slowest requests of the last hour are kept at any request rate, with their keys but no
// values.
import { beforeEach, expect, test } from 'vitest'
import {
  type ObservedRequest,
  SlowestRequests,
} from '../../../../src/api/v3/overview/slowest-requests.js'
import * as rpc from '../../../../src/wire/rpc.js'

const MINUTE_MS = 60_000
const bytes = (text: string): Uint8Array => Buffer.from(text)
let nowMs = 0
let requests = new SlowestRequests(() => nowMs)
beforeEach(() => {
  nowMs = 5 * MINUTE_MS
  requests = new SlowestRequests(() => nowMs)
})

const put = (key: string): ObservedRequest => ({
  operation: 'put',
  request: rpc.PutRequest.create({ key: bytes(key), value: bytes('secret') }),
})
const add = (asked: ObservedRequest, tookMs: number): void => {
  if (tookMs > requests.aboveMs) requests.add({ asked, isSuccess: true, tookMs })
}
const listed = () =>
  requests.list().map(({ key, tookMicros }) => [`${Buffer.from(key)}`, tookMicros])

test('keeps the 50 slowest requests, and raises the threshold for new ones', () => {
  for (let at = 1; at <= 1000; at++) add(put(`k${at}`), at % 500)
  expect(requests.aboveMs).toBe(475)
  const all = listed()
  expect(all).toHaveLength(50)
  expect(all.slice(0, 3)).toEqual([
    ['k499', 499_000],
    ['k999', 499_000],
    ['k498', 498_000],
  ])
  expect(JSON.stringify(requests.list())).not.toContain(JSON.stringify([...bytes('secret')]))
})

test('when slow requests expire, faster ones from a later period replace them', () => {
  for (let at = 0; at < 60; at++) add(put('old'), 1000 + at)
  nowMs += 30 * MINUTE_MS
  requests.rotate()
  for (let at = 0; at < 60; at++) add(put('new'), 1 + at)
  expect(listed().every(([key]) => key === 'old')).toBe(true)
  nowMs += 31 * MINUTE_MS
  expect(listed()).toHaveLength(50)
  expect(listed()[0]).toEqual(['new', 60_000])
  expect(requests.list()[0]?.ageMs).toBe(31 * MINUTE_MS)
  for (let at = 0; at < 100; at++) {
    nowMs += 10 * MINUTE_MS
    requests.rotate()
  }
  expect(listed()).toEqual([])
})

test('records the key of a transaction, truncates long keys, and omits auth requests', () => {
  const request = rpc.TxnRequest.create({
    compare: [rpc.Compare.create({ key: bytes('guard') })],
    success: [rpc.RequestOp.create({ requestPut: rpc.PutRequest.create({ key: bytes('first') }) })],
  })
  add({ operation: 'txn', request }, 5)
  add({ operation: 'range', request: { key: bytes('k'.repeat(300)), rangeEnd: bytes('l') } }, 4)
  const password = rpc.AuthUserAddRequest.create({ name: 'eve', password: 'secret' })
  add({ operation: 'authUserAdd', request: password }, 900)
  const [first, second, ...more] = requests.list()
  expect(first).toMatchObject({ type: 'Txn', key: new Uint8Array(bytes('first')), operations: 2 })
  expect(second).toMatchObject({ type: 'Range', cut: true, rangeEnd: new Uint8Array(bytes('l')) })
  expect(second?.key).toHaveLength(200)
  expect(more).toEqual([])
})
