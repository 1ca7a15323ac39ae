// Goal: a key has one hash, however much of it is known from the key before. Method: keys that share a start of every
// length with their neighbour, beside the hash of each alone.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  hashOf,
  initialHashState,
  KeyHashList,
} from '../../../../src/core/mvcc/key-index/key-hash.js'

const start = initialHashState({ low: 0x89ab_cdef, high: 7 })
const alone = (keys: readonly string[]): number[] => keys.map((key) => hashOf(key, start, 0))

test('what a key shares with the one before changes nothing, also when less is claimed', () => {
  const rest = fc.string({ unit: fc.constantFrom('\0', 'a', '\xff'), maxLength: 14 })
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(20), fc.nat(5), rest)), (steps) => {
      const gathered = new KeyHashList(start)
      const keys: string[] = []
      for (const [wanted, unclaimed, text] of steps) {
        const shared = (keys.at(-1) ?? '').slice(0, wanted)
        keys.push(shared + text)
        gathered.add(shared + text, Math.max(0, shared.length - unclaimed))
      }
      expect([...gathered.all()]).toEqual(alone(keys))
    }),
  )
})

test('many keys that share more than is remembered have their own hashes', () => {
  const keys = Array.from({ length: 1100 }, (_, at) => `${'k'.repeat(at)}${at % 7}`)
  const gathered = new KeyHashList(start)
  for (const [at, key] of keys.entries()) gathered.add(key, Math.max(0, at - 1))
  expect([...gathered.all()]).toEqual(alone(keys))
})
