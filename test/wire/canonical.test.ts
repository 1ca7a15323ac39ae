// Goal: every valid encoding of a request becomes the one that etcd would propose. Method: generated
// unusual encodings, compared with the ordinary encoding of the same request.
import { expect, test } from 'vitest'
import { canonicalEncoder } from '../../src/wire/canonical.js'
import { TXN_NESTING_MAX } from '../../src/wire/client-txn.js'
import { openEntry } from '../../src/wire/raft-envelope.js'
import * as rpc from '../../src/wire/rpc.js'
import { createRandom } from '../suites/crash/random.js'
import { OddEncoder } from '../support/odd-input/odd-encoding.js'
import { proposedRequests } from '../support/odd-input/proposed-requests.js'
import { testSeed } from '../support/test-seed.mjs'
import { nestedTxn } from './nested-txn.js'

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

test.each([2, 10, 60])('encodings with one oddity in %i choices become canonical', (rarity) => {
  const random = createRandom(testSeed() + rarity)
  const odd = new OddEncoder(random, rarity)
  for (let round = 1; round <= 16; round++) {
    for (const [, codec, init] of proposedRequests(random, round)) {
      const canonicalize = canonicalEncoder(codec)
      const canonical = codec.encode(init as never)
      const sent = odd.encode(codec, init)
      expect(hex(canonicalize(sent)), hex(sent)).toBe(hex(canonical))
      expect(canonicalize(canonical)).toBe(canonical)
    }
  }
})

test.each([
  ['an integer above 2^53 keeps its value', '120018ffffffffffffffff7f', '18ffffffffffffffff7f'],
  ['bits beyond 64 are dropped', '18ffffffffffffffffff7f', '18ffffffffffffffffff01'],
  ['a negative enum value takes ten bytes', '28ffffffff0f', '28ffffffffffffffffff01'],
])('%s', (_title, sent, wanted) => {
  expect(hex(canonicalEncoder(rpc.RangeRequest)(Buffer.from(sent, 'hex')))).toBe(wanted)
})

test('the deepest transaction is rewritten', () => {
  const txn = nestedTxn(TXN_NESTING_MAX, { requestPut: rpc.PutRequest.create() })
  const withUnknownField = Buffer.concat([txn, Buffer.from([0x78, 1])])
  expect(hex(canonicalEncoder(rpc.TxnRequest)(withUnknownField))).toBe(hex(txn))
})

test('a split operation that is already in a WAL replays as its last part', () => {
  const entry = openEntry(Buffer.from('320f120d12060a016112017612030a0162', 'hex'))
  const requestPut = rpc.PutRequest.create({ key: Uint8Array.of(0x62) })
  expect(entry).toMatchObject({ request: { success: [{ requestPut }] } })
})
