/** Random requests over a small key space, so that they often touch the same keys, leases and revisions. */
import fc from 'fast-check'

/**
 * One step of a script. In a request, keys and values are Latin-1 strings, `{ fill: N }` is a value of N bytes, and
 * `{ back: N }` is the revision N before the current one. Scripts therefore stay valid when steps are removed.
 */
export type Step =
  | { readonly call: string; readonly request: object }
  | { readonly watch: object }
  | { readonly cancelWatch: number }
  | { readonly load: string; readonly count: number; readonly valueBytes: number }
  | { readonly restart: 'SIGTERM' | 'SIGKILL' }

const weighted = <T>(...choices: (readonly [number, fc.Arbitrary<T>])[]) =>
  fc.oneof(...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })))
/** Usually absent. */
const rarely = <T>(arbitrary: fc.Arbitrary<T>, oneIn = 4) =>
  weighted<T | undefined>([oneIn - 1, fc.constant(undefined)], [1, arbitrary])
const flag = (oneIn?: number) => rarely(fc.constant(true), oneIn)

const KEYS = ['a', 'a\0', 'a/1', 'a/2', 'a/3', 'b', 'b/1', 'b/0007', 'c', 'c/0000', '\0', '\xff']
const key = weighted([60, fc.constantFrom(...KEYS)], [1, fc.constant('')])
const rangeEnd = fc.constantFrom('', '', '\0', '\0', 'a0', 'b0', 'd', ...KEYS.slice(0, 7))
const value = weighted<string | object>(
  [12, fc.constantFrom('', 'x', 'y', 'xy', '\xff')],
  [1, fc.record({ fill: fc.constantFrom(300, 20_000, 200_000) })],
)
const lease = fc.constantFrom('1', '2', '3', '-4', '9223372036854775807')
const pastRevision = fc.record({ back: fc.nat(25) })
const revision = weighted<number | object>(
  [8, pastRevision],
  [1, fc.constantFrom(-1, 1, 2, { back: -1 })],
)

const range = fc.record({
  key,
  range_end: rangeEnd,
  limit: rarely(fc.constantFrom(1, 2, 3, 11, 150, -1), 3),
  revision: rarely(revision),
  sort_order: rarely(fc.constantFrom('ASCEND', 'DESCEND')),
  sort_target: rarely(fc.constantFrom('VERSION', 'CREATE', 'MOD', 'VALUE'), 6),
  serializable: flag(),
  keys_only: flag(),
  count_only: flag(8),
  min_mod_revision: rarely(revision, 16),
  max_mod_revision: rarely(revision, 16),
  min_create_revision: rarely(revision, 16),
  max_create_revision: rarely(revision, 16),
})
// With a sort target but no order, etcd sorts each chunk by itself and then skips or repeats keys.
const streamedRange = range.filter(({ sort_order, sort_target }) => !sort_target || !!sort_order)
const put = fc.record({
  key,
  value: weighted<unknown>([8, value], [1, fc.constant(undefined)]),
  lease: rarely(lease, 6),
  prev_kv: flag(2),
  ignore_value: flag(20),
  ignore_lease: flag(20),
})
const deleteRange = fc.record({ key, range_end: rarely(rangeEnd), prev_kv: flag(2) })

const compare = fc
  .tuple(
    fc.record({
      key,
      range_end: rarely(rangeEnd),
      result: fc.constantFrom('EQUAL', 'GREATER', 'LESS', 'NOT_EQUAL'),
    }),
    fc.oneof(
      fc.record({ target: fc.constant('VERSION'), version: fc.nat(3) }),
      fc.record({ target: fc.constant('CREATE'), create_revision: rarely(revision, 2) }),
      fc.record({ target: fc.constant('MOD'), mod_revision: revision }),
      fc.record({ target: fc.constant('VALUE'), value }),
      fc.record({ target: fc.constant('LEASE'), lease: rarely(lease, 2) }),
    ),
  )
  .map(([keys, target]) => ({ ...keys, ...target }))

function txn(depth: number): fc.Arbitrary<object> {
  const nested = depth === 0 ? [] : [[1, fc.record({ request_txn: txn(depth - 1) })] as const]
  const operation = weighted<object>(
    [4, fc.record({ request_range: range })],
    [3, fc.record({ request_put: put })],
    [1, fc.record({ request_delete_range: deleteRange })],
    ...nested,
  )
  const branch = fc.array(operation, { maxLength: 3 })
  return fc.record({
    compare: fc.array(compare, { maxLength: 2 }),
    success: branch,
    failure: branch,
  })
}

/** etcd crashes if a transaction deletes from a key onward and then puts one of those keys with `ignore_*`. */
function mayCrashEtcd(request: object): boolean {
  const text = JSON.stringify(request)
  return (
    text.includes('"ignore_') && /"request_delete_range":{[^}]*"range_end":"\\u0000"/.test(text)
  )
}

const watch = fc.record({
  key,
  range_end: rangeEnd,
  start_revision: rarely(pastRevision, 2),
  prev_kv: flag(2),
  filters: rarely(fc.subarray(['NOPUT', 'NODELETE'])),
  watch_id: rarely(fc.integer({ min: 1, max: 6 })),
})

const call = (name: string, request: fc.Arbitrary<object>) =>
  fc.record({ call: fc.constant(name), request })

const step = weighted<Step>(
  [120, call('KV/Put', put)],
  [100, call('KV/Range', range)],
  [40, call('KV/RangeStream', streamedRange)],
  [30, call('KV/DeleteRange', deleteRange)],
  [
    120,
    call(
      'KV/Txn',
      txn(2).filter((request) => !mayCrashEtcd(request)),
    ),
  ],
  [8, call('KV/Compact', fc.record({ revision, physical: fc.constant(true) }))],
  [20, call('Lease/LeaseGrant', fc.record({ ID: lease, TTL: fc.constantFrom(3600, 7200, 1e10) }))],
  [6, call('Lease/LeaseRevoke', fc.record({ ID: lease }))],
  [6, call('Lease/LeaseKeepAlive', fc.record({ ID: lease }))],
  [10, call('Lease/LeaseTimeToLive', fc.record({ ID: lease, keys: flag(2) }))],
  [4, call('Lease/LeaseLeases', fc.constant({}))],
  // A negative revision is not tried: etcd hashes no keys for it, and this server the current revision.
  [
    10,
    call(
      'Maintenance/HashKV',
      fc.record({ revision: rarely(fc.record({ back: fc.integer({ min: -1, max: 25 }) }), 2) }),
    ),
  ],
  [8, fc.record({ watch })],
  [3, fc.record({ cancelWatch: fc.integer({ min: 1, max: 6 }) })],
  [
    3,
    fc.record({
      load: fc.constantFrom('b/', 'c/'),
      count: fc.constantFrom(20, 128, 400),
      valueBytes: fc.constantFrom(1, 100, 3000),
    }),
  ],
  [1, fc.record({ restart: fc.constantFrom('SIGTERM' as const, 'SIGKILL' as const) })],
)

/** The script of a seed, as plain JSON. */
export const randomScript = (seed: number, length: number): readonly Step[] =>
  JSON.parse(JSON.stringify(fc.sample(step, { seed, numRuns: length, unbiased: true })))
