// Goal: sorting a range incrementally gives the same result as sorting it at once. Method: random
// key-values in random chunks, compared with a stable sort.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { NO_LEASE, revision } from '../../../../src/base/ids.js'
import { RangeOrder } from '../../../../src/core/mvcc/range/range-order.js'
import { KeyValue } from '../../../../src/wire/mvccpb.js'
import { RangeRequest } from '../../../../src/wire/rpc.js'

const TARGETS = ['KEY', 'VERSION', 'CREATE', 'MOD', 'VALUE'] as const

const keyValues = fc
  .array(
    fc.record({
      version: fc.integer({ min: 1, max: 3 }),
      createRevision: fc.integer({ min: 1, max: 20 }).map(revision),
      modRevision: fc.integer({ min: 1, max: 20 }).map(revision),
      // Many values share a prefix, and some end in zeros.
      value: fc
        .tuple(fc.constantFrom('', 'a', 'longer than six '), fc.constantFrom('', '\0', '\0\0', 'b'))
        .map((parts) => Buffer.from(parts.join(''))),
    }),
    { maxLength: 60 },
  )
  .map((all) =>
    all.map((one, at) => {
      const key = Buffer.from(String(at).padStart(3, '0'))
      return KeyValue.create({ ...one, key, lease: NO_LEASE })
    }),
  )

type Field = (keyValue: KeyValue) => number | Buffer
const FIELDS: Readonly<Record<(typeof TARGETS)[number], Field>> = {
  KEY: ({ key }) => Buffer.from(key),
  VERSION: ({ version }) => version,
  CREATE: ({ createRevision }) => createRevision,
  MOD: ({ modRevision }) => modRevision,
  VALUE: ({ value }) => Buffer.from(value),
}

const compare = (a: number | Buffer, b: number | Buffer): number =>
  typeof a === 'number' ? a - Number(b) : Buffer.compare(a, b as Buffer)

const ORDERS = ['NONE', 'ASCEND', 'DESCEND'] as const
const sorts = TARGETS.flatMap((target) => ORDERS.map((order) => [target, order] as const))

test.each(sorts)('by %s, %s: equals a full sort for any chunk and step sizes', (...sort) => {
  const [sortTarget, sortOrder] = sort
  const request = fc.record({
    limit: fc.integer({ min: 0, max: 30 }),
    minModRevision: fc.constantFrom(0, 5).map(revision),
    maxCreateRevision: fc.constantFrom(0, 15).map(revision),
    keysOnly: fc.boolean(),
  })
  const sizes = { slice: fc.integer({ min: 1, max: 20 }), step: fc.integer({ min: 1, max: 20 }) }
  fc.assert(
    fc.property(keyValues, request, fc.record(sizes), (all, asked, { slice, step }) => {
      const { limit, minModRevision, maxCreateRevision } = asked
      const fieldOf = FIELDS[sortTarget]
      const direction = sortOrder === 'DESCEND' ? -1 : 1
      const passing = all
        .filter((one) => one.modRevision >= minModRevision)
        .filter((one) => maxCreateRevision === 0 || one.createRevision <= maxCreateRevision)
        .sort((a, b) => direction * compare(fieldOf(a), fieldOf(b)))
      const order = new RangeOrder(RangeRequest.create({ ...asked, sortTarget, sortOrder }))
      const encoded = all.map((one) => KeyValue.encode(one))
      for (let at = 0; at < encoded.length; at += slice) order.add(encoded.slice(at, at + slice))
      const given: string[] = []
      for (let next = order.next(step); next.length > 0; next = order.next(step)) {
        expect(next.length).toBeLessThanOrEqual(step)
        for (const kv of next) given.push(Buffer.from(KeyValue.decode(kv).key).toString())
      }
      const wanted = limit > 0 ? passing.slice(0, limit) : passing
      expect(given).toEqual(wanted.map(({ key }) => Buffer.from(key).toString()))
      expect(order.hasMore).toBe(limit > 0 && passing.length > limit)
    }),
    { numRuns: 40 },
  )
})
