// Goal: lease responses that are written item by item have the bytes of the general codec, and the
// predicted sizes. Method: keys and ids on both sides of the varint boundaries.
import { expect, test } from 'vitest'
import { leaseId } from '../../src/base/ids.js'
import { recordsOf } from '../../src/base/keys/key-snapshot.js'
import { runAtOnce } from '../../src/base/scheduling/sliced-work.js'
import { LeaseInternalResponse } from '../../src/net/peer/calls/leader-calls.js'
import {
  ATTACHED_KEY,
  encodeForwardedTimeToLive,
  LISTED_LEASE,
} from '../../src/wire/lease-lists.js'
import { LeaseLeasesResponse, LeaseTimeToLiveResponse } from '../../src/wire/rpc.js'
import { Writer } from '../../src/wire/writer.js'

const KEYS = [1, 127, 128, 16_383, 16_384].map((length) => '\xff'.padEnd(length, 'k'))
const bytesOf = (key: string) => Buffer.from(key, 'latin1')

test('the size of an attached key is the size of its field', () => {
  const sizes = KEYS.map((key) => LeaseTimeToLiveResponse.encode({ keys: [bytesOf(key)] }).length)
  expect(Array.from(recordsOf(KEYS), ATTACHED_KEY.bytesOf)).toEqual(sizes)
})

test('a response with attached keys has the bytes of the general codec', () => {
  const fields = { ID: leaseId(7n), TTL: 5, grantedTTL: 10 }
  const response = LeaseTimeToLiveResponse.create({ ...fields, keys: KEYS.map(bytesOf) })
  const encoded = runAtOnce(encodeForwardedTimeToLive(fields, KEYS))
  expect(Buffer.compare(encoded, LeaseInternalResponse.encode({ response }))).toBe(0)
})

test('a response with many attached keys is encoded in slices', () => {
  const slices = [...encodeForwardedTimeToLive({}, new Array<string>(100_000).fill('key'))]
  expect(slices.length).toBeGreaterThan(20)
})

test.each([1n, 128n, 2n ** 63n - 1n, -1n])('the listed lease %s has its predicted size', (id) => {
  const ID = leaseId(id)
  const writer = new Writer()
  LISTED_LEASE.write(ID, writer)
  expect(LeaseLeasesResponse.decode(writer.view()).leases).toEqual([{ ID }])
  expect(LISTED_LEASE.bytesOf(ID)).toBe(writer.position)
})
