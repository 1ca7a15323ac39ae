/**
 * The most expensive known request of each method, in groups that each start a new cluster. A row
 * is `[title, request, burst]`: the request runs alone, and then `burst` times at once. It receives
 * its number, which is 0 when it runs alone. Steps without a burst change the data for later rows.
 */
import { field, number, readFields } from '../lib/grpc-frames.mjs'
import { inParallel } from './client.mjs'

const BURST = 64
const PUTS_PER_TXN = 128
/** Three levels of this width have 16,275 list elements, two thirds of what a request may have. */
const TXN_WIDTH = 25
/** The default `--max-txn-ops` allows three levels of this width. */
const REJECTED_TXN_WIDTH = 42
/** The levels that it leaves above those of TXN_WIDTH. */
const TXN_DEPTH = 50
const LARGE_VALUE = Buffer.alloc(1.4e6)
/** So many large values are nearly the 32 MiB that a transaction may keep. */
const KEPT_VALUES = 23
const V2_PUTS_PER_CONNECTION = 500
const PERMISSIONS = 2000
/** This lease has half of the keys. The other leases share the rest. */
const LARGE_LEASE = 1

const times = (count, create) => Array.from({ length: count }, (_, at) => create(at))
const join = (...fields) => Buffer.concat(fields.flat())
const range = (prefix) => join(field(1, `${prefix}/`), field(2, `${prefix}0`))
/** The keys of a lease are scattered, and arrive in no order. */
const keyOf = (at) => `/k/${at % 2}/${(Math.imul(at, 2654435761) >>> 0).toString(16)}`
const putOp = (key, lease = 0) =>
  field(2, field(2, join(field(1, key), field(2, 'v'), number(3, lease))))
const nest = (operations) => field(2, field(4, join(operations)))
const largestTxn = (operationOf, width = TXN_WIDTH) => {
  const level = (create) => times(width, create)
  return join(
    level((a) =>
      nest(
        level((b) => nest(level((c) => operationOf(`${a.toString(36)}.${b.toString(36)}.${c}`)))),
      ),
    ),
  )
}
const compare = (target, prefix) =>
  field(1, join(number(1, 1), number(2, target), field(3, `${prefix}/`), field(64, `${prefix}0`)))
const [MOD, VALUE] = [2, 3]

async function fillKeys(client, { keys, leases }) {
  await inParallel(leases, 256, (at) =>
    client.call('Lease/LeaseGrant', number(1, 86_400), number(2, at + 1)),
  )
  const leaseOf = (at) => (at % 2 === 0 ? LARGE_LEASE : 2 + ((at >>> 1) % (leases - 1)))
  await inParallel(Math.ceil(keys / PUTS_PER_TXN), 8, (txn) => {
    const ats = times(PUTS_PER_TXN, (at) => txn * PUTS_PER_TXN + at).filter((at) => at < keys)
    return client.call('KV/Txn', ...ats.map((at) => putOp(keyOf(at), leaseOf(at))))
  })
}

/** Enables authentication for the calls of a user who has all keys, but not through one range. */
async function asUser(client, calls) {
  const auth = (method, ...fields) => client.call(`Auth/${method}`, ...fields)
  const logIn = async (name) =>
    String(
      readFields((await auth('Authenticate', field(1, name), field(2, 'secret'))).start).get(2),
    )
  await auth('RoleAdd', field(1, 'user'))
  // No key has a `-`.
  for (const [key, end] of [
    ['/k/', '/k/0/8-'],
    ['/k/0/8.', '/k0'],
  ]) {
    const permission = join(number(1, 2), field(2, key), field(3, end))
    await auth('RoleGrantPermission', field(1, 'user'), field(2, permission))
  }
  for (const name of ['root', 'user']) {
    await auth('UserAdd', field(1, name), field(2, 'secret'))
    await auth('UserGrantRole', field(1, name), field(2, name))
  }
  await auth('AuthEnable')
  client.token = await logIn('user')
  const results = await Promise.all(calls(client))
  client.token = await logIn('root')
  await auth('AuthDisable')
  client.token = undefined
  return results.find(({ error }) => error !== undefined)
}

function keyRows(client, sizes) {
  const call =
    (method, ...fields) =>
    () =>
      client.call(method, ...fields)
  const all = range('/k')
  const lease = number(1, LARGE_LEASE)
  const watches = client.open('Watch/Watch')
  const onWatches = (messages) => client.exchange(watches, messages, messages.length)
  const revision = async () =>
    readFields(readFields((await client.call('Maintenance/Status')).start).get(1)).get(3)
  const [puts, reads] = [
    largestTxn((key) => putOp(key)),
    largestTxn((key) => field(2, field(1, field(1, key)))),
  ]
  const deletes = largestTxn((key) => field(2, field(3, join(field(1, key), field(2, `${key}0`)))))
  const deepDeletes = times(TXN_DEPTH, () => nest).reduce((inner, wrap) => wrap([inner]), deletes)
  const pages = largestTxn(() => field(2, field(1, join(all, number(3, 1)))))
  const jsonPuts = JSON.stringify({
    success: times(64, (a) => ({
      request_txn: { success: times(64, (b) => ({ request_put: { key: btoa(`${a}.${b}`) } })) },
    })),
  })
  const page = { key: btoa('/k/'), range_end: btoa('/k0'), limit: 100, serializable: true }
  const jsonPage = ['POST', '/v3/kv/range', JSON.stringify(page)]
  const putLarge = (at) => client.call('KV/Put', field(1, `large/${at}`), field(2, LARGE_VALUE))
  const keepValues = (count) =>
    times(count, (at) => field(2, field(2, join(field(1, `large/${at}`), number(5, 1)))))
  const onOwnConnection =
    (method, ...fields) =>
    (at) =>
      client.sibling(at).call(method, ...fields)
  const leaseCalls = (user) => [
    user.call('Lease/LeaseLeases'),
    user.call('Lease/LeaseTimeToLive', lease, number(2, 1)),
    user.exchange(
      user.open('Lease/LeaseKeepAlive'),
      times(BURST, () => lease),
      BURST,
    ),
  ]
  const watchedDeletion = (method, request) => async () => {
    const stream = client.open('Watch/Watch')
    await client.exchange(stream, [field(1, join(all, number(6, 1)))], 1)
    const results = await Promise.all([
      client.call(method, request),
      client.exchange(stream, [], 1),
    ])
    stream.close()
    return results[0]
  }
  return [
    ['Put, Txn, LeaseGrant: fill', () => fillKeys(client, sizes)],
    ['Watch: create', () => onWatches(times(sizes.watches, (at) => field(1, field(1, keyOf(at)))))],
    [
      'Watch: 8,000 progress requests',
      () =>
        client.exchange(
          watches,
          times(8000, () => field(3, '')),
          1,
        ),
    ],
    ['Range: all keys', call('KV/Range', all), 4],
    ['Range: sorted by value', call('KV/Range', all, number(5, 1), number(6, 4)), 2],
    ['Range: a page', call('KV/Range', all, number(3, 1000)), 2000],
    ['Range: a page of keys', call('KV/Range', all, number(3, 1000), number(8, 1)), 2000],
    ['Range: count at an old revision', call('KV/Range', all, number(4, 100), number(9, 1)), 16],
    ['Range: 500 pipelined pages, as JSON', () => client.pipeline(times(500, () => jsonPage)), 4],
    ['RangeStream: all keys', call('KV/RangeStream', all), 4],
    ['Put: 1.4 MB', putLarge, BURST],
    ['Put: 32 MB kept with ignore_value', call('KV/Txn', ...keepValues(KEPT_VALUES)), 4],
    ['Put: too much kept with ignore_value', call('KV/Txn', ...keepValues(BURST)), BURST],
    ['Txn: 15,625 puts', call('KV/Txn', puts), 4],
    ['Txn: 15,625 reads', call('KV/Txn', reads), 4],
    ['Txn: 15,625 pages', call('KV/Txn', pages), 4],
    ['Txn: 15,625 deletions, 53 levels', call('KV/Txn', deepDeletes), 4],
    ['Txn: 15,625 reads per connection', onOwnConnection('KV/Txn', reads), BURST],
    [
      'Txn: 4,096 puts per connection, as JSON',
      () => client.http('POST', '/v3/kv/txn', jsonPuts),
      BURST,
    ],
    ['Txn: too many operations', call('KV/Txn', largestTxn(putOp, REJECTED_TXN_WIDTH)), 4],
    ['Txn: compare values', call('KV/Txn', compare(VALUE, '/k/0'), putOp('x')), 2],
    [
      'Txn: compare too many keys',
      call('KV/Txn', ...times(128, () => compare(MOD, '/k')), putOp('x')),
      BURST,
    ],
    ['Txn: compare without a write', call('KV/Txn', ...times(8, () => compare(MOD, '/k'))), 4],
    ['LeaseTimeToLive: with keys', call('Lease/LeaseTimeToLive', lease, number(2, 1)), 16],
    ['LeaseLeases', call('Lease/LeaseLeases'), BURST],
    [
      'LeaseKeepAlive: every lease',
      () =>
        client.exchange(
          client.open('Lease/LeaseKeepAlive'),
          times(sizes.leases, (at) => number(1, at + 1)),
          sizes.leases,
        ),
    ],
    ['Lease calls of a user with two ranges', () => asUser(client, leaseCalls)],
    ['Leader', call('Election/Leader', field(1, '/k')), 4],
    ['Hash', call('Maintenance/Hash'), 4],
    ['HashKV', call('Maintenance/HashKV'), BURST],
    ['Snapshot', call('Maintenance/Snapshot'), 2],
    ['Status', call('Maintenance/Status'), 2000],
    ['Space', call('Overview/Space', field(1, '/k/')), 16],
    ['Metrics', call('Overview/Metrics'), 500],
    ['GET /metrics', () => client.http('GET', '/metrics'), BURST],
    [
      'DeleteRange: 9% of the keys, watched',
      watchedDeletion('KV/DeleteRange', join(field(1, '/k/1/1'), field(2, '/k/1/3c'))),
    ],
    ['LeaseRevoke: half of the keys, watched', watchedDeletion('Lease/LeaseRevoke', lease)],
    [
      'DeleteRange: the other keys, watched',
      watchedDeletion('KV/DeleteRange', join(all, number(3, 1))),
    ],
    ['Range: a page of deleted keys', call('KV/Range', all, number(3, 1)), 2000],
    ['GET /readyz', () => client.http('GET', '/readyz'), BURST],
    ['Compact', async () => client.call('KV/Compact', number(1, await revision()), number(2, 1))],
    ['Defragment', call('Maintenance/Defragment'), 2],
    ['Watch: close', async () => void watches.close()],
  ]
}

function authRows(client, { users, watches }) {
  const auth = (method, ...fields) => client.call(`Auth/${method}`, ...fields)
  const logIn = async (name) => {
    const { start, error } = await auth('Authenticate', field(1, name), field(2, 'secret'))
    return { error, token: start && String(readFields(start).get(2)) }
  }
  const addUser = async (name, role) => {
    await auth('UserAdd', field(1, name), field(2, 'secret'))
    return auth('UserGrantRole', field(1, name), field(2, role))
  }
  const permission = (at) => join(field(2, `/s/${at}/`), field(3, `/s/${at}0`))
  const grant = (at) =>
    auth('RoleGrantPermission', field(1, 'shared'), field(2, join(number(1, 2), permission(at))))
  const watchAs = async (at) => {
    const { error, token } = await logIn(`u${at}`)
    client.token = token
    const messages = times(Math.ceil(watches / users), () => field(1, range('/s/0')))
    return error
      ? { error }
      : client.exchange(client.open('Watch/Watch'), messages, messages.length)
  }
  const setUp = async () => {
    await auth('RoleAdd', field(1, 'shared'))
    await inParallel(PERMISSIONS, 32, grant)
    await addUser('root', 'root')
    await inParallel(users, 4, (at) => addUser(`u${at}`, 'shared'))
    await auth('AuthEnable')
    await inParallel(users, 1, watchAs)
    client.token = (await logIn('root')).token
  }
  return [
    ['RoleAdd, UserAdd, AuthEnable, Authenticate, Watch: fill', setUp],
    ['Put: seen by every watch', (at) => client.call('KV/Put', field(1, `/s/0/${at}`)), 8],
    [
      'Txn: 128 puts, seen by every watch',
      () => client.call('KV/Txn', ...times(PUTS_PER_TXN, (at) => putOp(`/s/0/${at}`))),
    ],
    ['UserList', () => auth('UserList'), 2000],
    ['RoleGet', () => auth('RoleGet', field(1, 'shared')), 500],
    ['RoleGrantPermission', (at) => grant(PERMISSIONS + at), BURST],
    [
      'RoleRevokePermission',
      (at) => auth('RoleRevokePermission', field(1, 'shared'), permission(at + 1)),
      BURST,
    ],
    [
      'UserChangePassword',
      (at) => auth('UserChangePassword', field(1, `u${at}`), field(2, 'other')),
      BURST,
    ],
    ['UserDelete', (at) => auth('UserDelete', field(1, `u${at}`)), BURST],
    ['RoleDelete', () => auth('RoleDelete', field(1, 'shared'))],
    ['AuthDisable', () => auth('AuthDisable')],
  ]
}

function v2Rows(client, { keys }) {
  const v2 = (method, path, body) => () => client.http(method, `/v2/keys${path}`, body)
  const fill = (connection) => {
    const first = connection * V2_PUTS_PER_CONNECTION
    const count = Math.min(V2_PUTS_PER_CONNECTION, keys - first)
    return client.pipeline(times(count, (at) => ['PUT', `/v2/keys${keyOf(first + at)}?value=v`]))
  }
  return [
    ['v2 PUT: fill', () => inParallel(Math.ceil(keys / V2_PUTS_PER_CONNECTION), 128, fill)],
    ['v2 GET: recursive', v2('GET', '/k?recursive=true'), 4],
    [
      'v2 GET: recursive, sorted, with a quorum',
      v2('GET', '/k?recursive=true&sorted=true&quorum=true'),
      4,
    ],
    ['v2 PUT: 1.4 MB', v2('PUT', '/large', `value=${'%76'.repeat(1.4e6)}`), BURST],
    ['v2 PUT: 1.4 MB, not UTF-8', v2('PUT', '/binary', `value=${'%ff'.repeat(1.4e6)}`), 4],
    ['v2 PUT: too many parameters', v2('PUT', '/form', '%ff&'.repeat(2.5e6)), 4],
    ['v2 POST: to a large directory', v2('POST', '/k/0', 'value=v'), BURST],
    [
      'v2 PUT: TTL of a large directory',
      v2('PUT', '/k/0', 'dir=true&prevExist=true&ttl=3600'),
      BURST,
    ],
    ['v2 DELETE: recursive', v2('DELETE', '/k?recursive=true')],
  ]
}

export const GROUPS = { keys: keyRows, auth: authRows, v2: v2Rows }
