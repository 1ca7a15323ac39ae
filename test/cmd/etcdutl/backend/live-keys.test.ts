// Goal: LiveKeys counts exactly. Method: puts and deletions compared with a Set.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { crc32c } from '../../../../src/base/bytes/crc32c.js'
import { LiveKeys } from '../../../../src/cmd/etcdutl/backend/live-keys.js'
import { KeyValue } from '../../../../src/wire/mvccpb.js'

test('the count equals that of a Set while the table grows', () => {
  const change = fc.tuple(fc.nat(3000), fc.boolean())
  fc.assert(
    fc.property(fc.array(change, { minLength: 5000, maxLength: 5000 }), (changes) => {
      const [keys, model] = [new LiveKeys(), new Set<number>()]
      for (const [number, isTombstone] of changes) {
        keys.add(
          KeyValue.encode({ key: Buffer.from(number === 0 ? '' : `k${number}`) }),
          isTombstone,
        )
        if (isTombstone) model.delete(number)
        else model.add(number)
      }
      expect(keys.size).toBe(model.size)
    }),
    { numRuns: 3 },
  )
})

test('keys with the same hash are distinct', () => {
  // The second key is the polynomial of CRC-32C.
  const [first, second] = [new Uint8Array(5), Uint8Array.of(0xf1, 0x76, 0xec, 0x05, 0x01)]
  expect(crc32c(second)).toBe(crc32c(first))
  const keys = new LiveKeys()
  for (const key of [first, second, first, second]) keys.add(KeyValue.encode({ key }), false)
  expect(keys.size).toBe(2)
})
