// Goal: the JSON gateway responds as that of etcd 3.7 does. Method: send the same sequence of
// requests to etcd 3.7 and to our member, and compare status, headers and body, except ids and
// terms.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { plainJson } from '../support/plain-json.js'
import { describeWith } from '../support/requirements.js'

const b64 = (text: string): string => Buffer.from(text).toString('base64')
const [A, B, C] = [b64('a'), b64('b'), b64('c')]
/** Path below /v3/, then bodies: text is sent as it is, anything else as JSON. */
const TABLE: readonly (readonly [path: string, ...bodies: unknown[]])[] = [
  [
    'kv/put',
    { key: A, value: b64('1') },
    { key: A, value: b64('2'), prev_kv: true },
    { key: A, value: b64('3'), prevKv: true, unknown: { nested: [1, null] } },
    { key: B },
    { key: C, value: b64('<é&"\u2028'), lease: 0 },
    { key: A, ignore_value: true },
    { key: A, value: B, ignore_value: true },
    { key: A, ignoreLease: true, value: b64('4') },
    { key: A, lease: '123' },
    { key: A, value: 'YWI' },
    { key: A, value: 'YW=I' },
    { key: A, value: 'YWI=YWI=' },
    { key: A, value: 'Y' },
    { key: A, value: '=' },
    { key: A, value: 'YW-_' },
    { key: A, value: 'YW\nI=' },
    { key: A, value: [1, 2, 300] },
    { key: A, value: [1, 'x'] },
    { key: A, value: { a: 1 } },
    { key: A, value: null, prev_kv: null },
    { key: A, prev_kv: 'true' },
    { key: A, prev_kv: 1 },
    {},
    '',
    ' \n',
    '{"key":"YQ=="} and more',
    '{"key":"YQ==","prev_kv":true,"prevKv":true}',
    '{"key":"\\u0059\\u0051\\u003d\\u003d"}',
    '{"key":"YQ==",}',
    '{"key" "YQ=="}',
    '{"key":"YQ==" "value":""}',
    '{"key":"Y\\Q=="}',
    '{"key":"\\u00g0"}',
    '{"key":"Y\tQ"}',
    "{'key':1}",
    '{"lease":01}',
    '{"lease":-}',
    '{"lease":1.}',
    '{"lease":1e}',
    '{"lease":tru}',
    '{"lease":nul',
    '{"a":[1 2]}',
    'é',
    '12',
    '"text"',
    'true',
  ],
  [
    'kv/range',
    { key: A },
    { key: A, range_end: 'AA==' },
    { key: A, rangeEnd: b64('z'), sort_order: 'DESCEND', sort_target: 'VERSION' },
    { key: A, range_end: b64('z'), sort_order: 2, sortTarget: 3, limit: '2' },
    { key: A, range_end: b64('z'), keys_only: true },
    { key: A, range_end: b64('z'), count_only: true, serializable: true },
    { key: A, revision: 1000 },
    { key: A, revision: '2' },
    { key: A, revision: -1 },
    { key: A, limit: ' 1' },
    { key: A, limit: 'null' },
    { key: A, limit: 'true' },
    { key: A, limit: true },
    { key: A, limit: {} },
    { key: A, limit: '1e3' },
    { key: A, sort_order: 'descend' },
    { key: A, sort_order: 1.5 },
    { key: A, range_end: b64('z'), sort_order: 9, sort_target: 'VALUE' },
    { key: A, sort_order: true },
    { key: b64('none') },
    '{"key":"YQ==","limit":9223372036854775807}',
    '{"key":"YQ==","limit":-9223372036854775809}',
  ],
  [
    'kv/txn',
    {},
    {
      compare: [{ key: A, target: 'VALUE', value: b64('x') }],
      failure: [{ request_range: { key: A } }],
    },
    { compare: [{ key: A, target: 'CREATE', result: 'GREATER', create_revision: 0 }] },
    { compare: [{ key: A, target: 'NOWHERE' }] },
    { compare: [{ target: 'MOD' }] },
    {
      success: [
        { requestPut: { key: A, value: A } },
        { request_delete_range: { key: B, prev_kv: true } },
      ],
    },
    { success: [{ request_put: { key: A } }, { request_put: { key: A } }] },
    { success: [{ request_txn: { success: [{ request_range: { key: A } }] } }] },
    { success: [{}] },
    { success: {} },
    { success: [1] },
    { success: [null] },
    { success: [{ request_put: { key: A }, requestRange: { key: A } }] },
    { compare: [{ version: 1, value: A }] },
    '\n {"success":\n  [\n"é", 1]}',
    '{"success":[{"é":"é", "request_range":5}]}',
  ],
  ['kv/deleterange', { key: C, prev_kv: true }, { key: C }, {}, { key: A, range_end: 5 }],
  ['kv/compaction', { revision: 2 }, { revision: 2 }, { revision: 999 }, { physical: 'x' }],
  ['lease/grant', { ID: 77, TTL: 600 }, { ID: '77', TTL: 600 }, { TTL: 0 }, { TTL: '9999999999' }],
  ['lease/timetolive', { ID: 78 }, { ID: 77, keys: 1 }],
  ['kv/lease/timetolive', { ID: '78', keys: true }],
  ['lease/keepalive', { ID: 77 }, '{"ID":1}{"ID":77} {"ID":"x"}', '{"ID":1} {'],
  ['lease/leases', {}, ''],
  ['kv/lease/leases', {}],
  ['lease/revoke', { ID: 77 }, { ID: 77 }, { id: 77 }],
  ['kv/lease/revoke', {}],
  ['cluster/member/list', { linearizable: true }],
  ['cluster/member/add', {}, { peerURLs: 'x' }, { peerURLs: [1] }],
  ['cluster/member/remove', { ID: 5 }, { ID: -5 }, { ID: '-0' }],
  ['cluster/member/update', { ID: 5, peerURLs: ['http://127.0.0.1:1'] }],
  ['cluster/member/promote', { ID: 5 }],
  ['maintenance/alarm', {}, { action: 'GET', alarm: 'NOSPACE' }, { action: 'X' }],
  ['maintenance/defragment', {}],
  ['maintenance/transfer-leadership', { targetID: 5 }],
  ['maintenance/snapshot', '{x', '['],
  ['auth/status', {}],
  ['auth/disable', '{'],
  ['auth/user/add', { name: 5 }],
  ['auth/role/grant', { perm: { permType: 'ALL' } }],
  ['lock/lock', { name: 5 }],
  ['lock/unlock', { key: b64('no lock') }],
  ['election/leader', { name: b64('nobody') }, {}],
  ['election/proclaim', { leader: [] }],
  ['nope', {}],
  ['', {}],
  ['kv', {}],
  ['kv/range/', {}],
  ['kv/range:x', {}],
  ['kv/rang%65', { key: A }],
]
const COUNT_MIN = 100

const ASIDE = /"(cluster_id|member_id|raft_term|ID|name|peerURLs|clientURLs)":("[^"]*"|\[[^\]]*\])/g
const HEADERS = ['content-type', 'grpc-metadata-content-type', 'access-control-allow-origin']

async function ask(url: string, path: string, init: RequestInit): Promise<unknown> {
  const response = await fetch(`${url}${path}`, { redirect: 'manual', ...init })
  const text = plainJson(await response.text()).replace(ASIDE, '"$1":…')
  return [response.status, HEADERS.map((name) => response.headers.get(name)), text]
}

describeWith(['daemon', 'etcd-3.7'], 'the JSON gateway', () => {
  const clusters: Cluster[] = []

  beforeAll(async () => {
    for (const kind of ['etcd-3.7', 'ours'] as const) {
      clusters.push(await Cluster.start({ name: `json-gateway-${kind}`, kinds: [kind] }))
    }
  })
  afterAll(async () => {
    for (const cluster of clusters) await cluster.destroy()
  })

  test('responds to every request as etcd 3.7 does', async () => {
    const [expected, actual] = await Promise.all(
      clusters.map(async ({ members }) => {
        const url = members[0]?.clientUrl ?? ''
        const seen: Record<string, unknown> = {}
        for (const [path, ...bodies] of TABLE) {
          for (const given of bodies) {
            const body = typeof given === 'string' ? given : JSON.stringify(given)
            seen[`${path} ${body}`] = await ask(url, `/v3/${path}`, { method: 'POST', body })
          }
          seen[`GET ${path}`] = await ask(url, `/v3beta/${path}`, {})
        }
        return seen
      }),
    )
    expect(Object.keys(expected ?? {}).length).toBeGreaterThanOrEqual(COUNT_MIN)
    expect(actual).toEqual(expected)
  })
})
