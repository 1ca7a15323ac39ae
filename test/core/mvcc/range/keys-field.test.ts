// Goal: keys encoded directly from the key index equal their rows encoded without values. Method:
// read random histories both ways at every revision, and rows with varints of every length.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { type LeaseId, leaseId, revision } from '../../../../src/base/ids.js'
import { MvccStore } from '../../../../src/core/mvcc/mvcc-store.js'
import { encodeKeyValue } from '../../../../src/core/mvcc/stored-key-value.js'
import { preEncodedField } from '../../../../src/wire/codec.js'
import { KeyValue } from '../../../../src/wire/mvccpb.js'
import { RangeResponse } from '../../../../src/wire/rpc.js'
import {
  bytes,
  openFixture,
  PlainAttachments,
  put,
  remove,
  text,
} from '../../../store/backend/store-fixture.js'

const ROOM = 1 << 20
const ALL = { key: '\0', end: '\0' }

/** A page of keys as a string, for fast comparison; undefined if the store needs rows. */
function answered(store: MvccStore, more: object): string | undefined {
  const page = store.keysPage({ ...ALL, ...more }, ROOM)
  if (page === undefined) return undefined
  if (page.kind === 'failed') return page.code
  const kvs = preEncodedField<KeyValue>(page.fields)
  const encoded = RangeResponse.encode({ kvs, more: page.count > page.returned, count: page.count })
  expect(RangeResponse.decode(encoded).kvs).toHaveLength(page.returned)
  return text(encoded)
}

/** The same response, built from complete rows. */
function expected(store: MvccStore, more: { readonly limit: number }): string {
  const range = store.range({ ...ALL, ...more })
  if (range.kind === 'failed') return range.code
  const { count } = range
  const kvs = range.kvs.map((kv) => ({ ...KeyValue.decode(kv), value: bytes('') }))
  return text(RangeResponse.encode({ kvs, more: more.limit > 0 && count > more.limit, count }))
}

const keys = fc.constantFrom('a', 'b\xff', 'c'.repeat(30), 'd'.repeat(110), 'e'.repeat(16_400))
const leases = fc.constantFrom(0n, 0n, 5n, 2n ** 62n, -7n).map(leaseId)
const changes = fc.array(fc.tuple(keys, fc.option(leases)), { maxLength: 12 })

test('keys-only pages from the index equal those from the rows, for any history', async () => {
  await fc.assert(
    fc.asyncProperty(changes, async (history) => {
      const { store } = await openFixture({ hashesCompactions: false })
      for (const [key, lease] of history) {
        if (lease === null) remove(store, key)
        else put(store, key, 'value', lease)
      }
      const current = store.currentRevision
      for (const limit of [0, 1, 2, 5]) {
        expect(answered(store, { limit })).toEqual(expected(store, { limit }))
        for (let at = 1; at <= current + 1; at++) {
          const past = { limit, revision: revision(at) }
          const found = answered(store, past)
          if (found !== undefined) expect(found).toEqual(expected(store, past))
          // Only keys that were written after the revision can need their rows.
          else expect(at).toBeLessThan(current)
        }
      }
    }),
    { numRuns: 60 },
  )
})

test('encodes varints of every length, and detects a page that is too large', () => {
  const rows = new Map<number, Uint8Array>()
  const attachments = new PlainAttachments()
  const store = new MvccStore({
    attachments,
    rows: {
      getRow: (main: number) => rows.get(main),
      getMeta: () => undefined,
    } as never,
  })
  const numbers = [2, 127, 128, 16_383, 16_384, 2 ** 21 - 1, 2 ** 21, 2 ** 28 - 1, 2 ** 28]
  for (const main of [
    ...numbers,
    2 ** 31,
    2 ** 35 - 1,
    2 ** 35,
    2 ** 42,
    2 ** 49 - 1,
    2 ** 53 - 1,
  ]) {
    const at = revision(main)
    const lease: LeaseId = leaseId(BigInt(main))
    const value = encodeKeyValue({
      key: bytes(`k${main}`),
      value: bytes('v'),
      lease,
      createRevision: at,
      modRevision: at,
      version: main,
    })
    rows.set(main, value)
    store.restoreRow({ main, sub: 0, isTombstone: false, value }, value.length)
  }
  store.finishRestore()
  expect(rows.size).toBe(15)
  const whole = answered(store, { limit: 15 })
  expect(whole).toEqual(expected(store, { limit: 15 }))
  const page = store.keysPage(ALL, ROOM)
  const size = page?.kind === 'keys' ? page.fields.length : 0
  expect(store.keysPage(ALL, size)).toEqual(page)
  expect(store.keysPage(ALL, size - 1)).toBeUndefined()
})

test('a key that outgrows the buffer of the encoder is encoded with all its fields', async () => {
  const { store } = await openFixture({ hashesCompactions: false })
  const key = 'k'.repeat(1_100_000)
  put(store, key, 'v')
  const outcome = store.range({ ...ALL, isKeysOnly: true })
  const [kv] = outcome.kind === 'range' ? outcome.kvs.map((kv) => KeyValue.decode(kv)) : []
  expect([kv?.key.length, kv?.modRevision, kv?.version]).toEqual([key.length, 2, 1])
})
