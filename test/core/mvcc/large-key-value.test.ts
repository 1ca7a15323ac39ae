// Goal: a large value reaches its segment without a copy, and nobody can tell. Method: the same puts
// with values that own their buffer, and with values that are small parts of one.
import { expect, test, vi } from 'vitest'
import { leaseId } from '../../../src/base/ids.js'
import { KeyValue } from '../../../src/wire/mvccpb.js'
import { bytes, defer, flushed, hashKvOf, openFixture } from '../../store/backend/store-fixture.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'

const VALUE_BYTES = 20_000
const valueIn = (bufferBytes: number): Uint8Array =>
  new Uint8Array(bufferBytes).subarray(0, VALUE_BYTES).fill(7)

async function written(value: Uint8Array, lease: bigint) {
  // Every row seals its segment, which adds the key index.
  const engines = new SimulatedEngines(defer, undefined, { segmentBytes: 100 })
  const fixture = await openFixture({ engines })
  const write = vi.spyOn(fixture.engine.segmentFiles, 'write')
  const transaction = fixture.store.begin()
  transaction.put(bytes('key'), value, leaseId(lease))
  const [event] = transaction.end().events
  const buffered = fixture.store.range({ key: 'key', end: '' })
  await flushed(fixture.backend)
  const chunks = write.mock.calls.flatMap(([, parts]) => parts)
  const stored = fixture.store.range({ key: 'key', end: '' })
  const hash = await hashKvOf(fixture.store, 0)
  const seen = { kv: event?.kv, file: Buffer.concat(chunks), buffered, stored, hash }
  return { isReferenced: chunks.includes(value), seen }
}

test.each([0n, -5n])('a referenced value with lease %i is stored like a copy', async (lease) => {
  const referenced = await written(valueIn(VALUE_BYTES), lease)
  const copied = await written(valueIn(3 * VALUE_BYTES), lease)
  expect([referenced.isReferenced, copied.isReferenced]).toEqual([true, false])
  expect(KeyValue.decode(referenced.seen.kv as Uint8Array).lease).toBe(lease)
  expect(referenced.seen).toEqual(copied.seen)
})
