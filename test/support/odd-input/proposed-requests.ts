/** Random requests for every method whose request enters the Raft log. */
import type { Codec } from '../../../src/wire/codec.js'
import * as rpc from '../../../src/wire/rpc.js'
import { pick, type Random } from '../../suites/crash/random.js'

export type ProposedRequest = readonly [method: string, codec: Codec<unknown, never>, init: object]

function keyRequests(random: Random, lease: bigint) {
  const key = () => Buffer.from(pick(random, ['a', 'b', 'c', 'd', 'e']))
  const flag = () => random(2) === 0
  const keys = () => ({ key: key(), rangeEnd: random(5) === 0 ? key() : undefined })
  const some = (make: () => object) => Array.from({ length: random(3) }, make)
  const value = () => Buffer.alloc(pick(random, [0, 1, 200]), 'v')
  const put = () => ({ key: key(), value: value(), prevKv: flag(), lease: flag() ? lease : 0n })
  const deletion = () => ({ ...keys(), prevKv: flag() })
  const range = () => ({ ...keys(), limit: random(4) - 1, countOnly: flag() })
  const compare = () => ({
    ...keys(),
    result: pick(random, rpc.COMPARE_RESULTS),
    ...pick<object>(random, [
      { target: 'VERSION', version: random(3) },
      { target: 'CREATE', createRevision: 0 },
      { target: 'MOD', modRevision: random(300) },
      { target: 'VALUE', value: value() },
      { target: 'LEASE', lease },
    ]),
  })
  const operation = (depth: number): object =>
    pick<() => object>(random, [
      () => ({ requestPut: put() }),
      () => ({ requestDeleteRange: deletion() }),
      () => ({ requestRange: range() }),
      () => (depth < 2 ? { requestTxn: txn(depth + 1) } : { requestPut: put() }),
    ])()
  const txn = (depth: number): object => ({
    compare: some(compare),
    success: some(() => operation(depth)),
    failure: some(() => operation(depth)),
  })
  return [
    ['KV/Put', rpc.PutRequest, put()],
    ['KV/Put', rpc.PutRequest, put()],
    ['KV/Txn', rpc.TxnRequest, txn(0)],
    ['KV/DeleteRange', rpc.DeleteRangeRequest, deletion()],
  ] as const
}

/** One round. Rounds with different numbers, from 1 on, can follow each other. */
export function proposedRequests(random: Random, round: number): ProposedRequest[] {
  const ID = BigInt(round) << 40n
  const [user, role] = [`user-${round}`, `rôle-${round}`]
  const perm = (key: string) => ({
    permType: pick(random, ['READ', 'WRITE', 'READWRITE']),
    key: Buffer.from(key),
  })
  const grant = (key: string): ProposedRequest => [
    'Auth/RoleGrantPermission',
    rpc.AuthRoleGrantPermissionRequest,
    { name: role, perm: perm(key) },
  ]
  const removals: ProposedRequest[] = [
    ['Auth/UserRevokeRole', rpc.AuthUserRevokeRoleRequest, { name: user, role }],
    ['Auth/UserDelete', rpc.AuthUserDeleteRequest, { name: user }],
    ['Auth/RoleDelete', rpc.AuthRoleDeleteRequest, { role }],
    ['Lease/LeaseRevoke', rpc.LeaseRevokeRequest, { ID }],
  ]
  return [
    ['Lease/LeaseGrant', rpc.LeaseGrantRequest, { ID, TTL: 3600 }],
    ...Array.from({ length: 8 }, () => keyRequests(random, ID)).flat(),
    ['KV/Compact', rpc.CompactionRequest, { revision: round }],
    ['Maintenance/Alarm', rpc.AlarmRequest, { action: 'ACTIVATE', memberID: 1n, alarm: 'NOSPACE' }],
    [
      'Maintenance/Alarm',
      rpc.AlarmRequest,
      { action: 'DEACTIVATE', memberID: 1n, alarm: 'NOSPACE' },
    ],
    [
      'Auth/UserAdd',
      rpc.AuthUserAddRequest,
      { name: user, password: 'a', options: { noPassword: random(2) === 0 } },
    ],
    ['Auth/UserChangePassword', rpc.AuthUserChangePasswordRequest, { name: user, password: 'b' }],
    ['Auth/RoleAdd', rpc.AuthRoleAddRequest, { name: role }],
    grant('a'),
    grant('b'),
    [
      'Auth/RoleRevokePermission',
      rpc.AuthRoleRevokePermissionRequest,
      { role, key: Buffer.from('b') },
    ],
    ['Auth/UserGrantRole', rpc.AuthUserGrantRoleRequest, { user, role }],
    // Without a root user, this fails when it is applied.
    ['Auth/AuthEnable', rpc.AuthEnableRequest, {}],
    ['Auth/AuthDisable', rpc.AuthDisableRequest, {}],
    ...(round % 2 === 0 ? removals : []),
  ]
}
