// Goal: an invite admits one new member and grants nothing else. Method: calls to an in-memory
// member with the user name in metadata.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { inviteUser } from '../../../../src/core/auth/invite.js'
import { parseVersion } from '../../../../src/core/membership/cluster-version.js'
import * as rpc from '../../../../src/wire/rpc.js'
import { until } from '../../../suites/interop/support/until.js'
import { called, type LocalMember, startLocalMember, worksUntil } from '../local-member.js'

const invite = (memberName: string, expiresAtSeconds = 4_000_000_000): string =>
  inviteUser({ id: 'a1', expiresAtSeconds, memberName })
const INVITE = invite('m2')
const DENIED = 'etcdserver: permission denied'

const calls = {
  userAdd: called('Auth/UserAdd', rpc.AuthUserAddRequest, rpc.AuthUserAddResponse),
  userList: called('Auth/UserList', rpc.AuthUserListRequest, rpc.AuthUserListResponse),
  grant: called('Auth/UserGrantRole', rpc.AuthUserGrantRoleRequest, rpc.AuthUserGrantRoleResponse),
  enable: called('Auth/AuthEnable', rpc.AuthEnableRequest, rpc.AuthEnableResponse),
  add: called('Cluster/MemberAdd', rpc.MemberAddRequest, rpc.MemberAddResponse),
  remove: called('Cluster/MemberRemove', rpc.MemberRemoveRequest, rpc.MemberRemoveResponse),
  promote: called('Cluster/MemberPromote', rpc.MemberPromoteRequest, rpc.MemberPromoteResponse),
  list: called('Cluster/MemberList', rpc.MemberListRequest, rpc.MemberListResponse),
  range: called('KV/Range', rpc.RangeRequest, rpc.RangeResponse),
  txn: called('KV/Txn', rpc.TxnRequest, rpc.TxnResponse),
  lease: called('Lease/LeaseGrant', rpc.LeaseGrantRequest, rpc.LeaseGrantResponse),
} as const

let local: LocalMember
beforeEach(async () => {
  local = await startLocalMember()
  await until('the member leads', () => local.member.isLeader)
  for (const name of ['root', INVITE]) await ask('userAdd', { name, password: 'p' })
  await ask('grant', { user: 'root', role: 'root' })
  await ask('enable')
})
afterEach(() => local.stop())

/** Returns `done`, or the error message. */
async function ask(name: keyof typeof calls, request: object = {}, user = 'root'): Promise<string> {
  try {
    await local.channel.unary(calls[name] as never, request as never, { metadata: { user } })
    return 'done'
  } catch (error) {
    return (error as Error).message
  }
}

const add = (url: string, user = INVITE, isLearner = true): Promise<string> =>
  ask('add', { peerURLs: [url], isLearner }, user)
const urls = (): readonly string[] => local.member.membership.peerUrls()

test('an invite adds one learner and is then deleted', async () => {
  expect(await ask('list', {}, INVITE)).toBe('done')
  expect(await add('http://m2:2380')).toBe('done')
  expect(urls()).toEqual(['http://m0:2380', 'http://m2:2380'])
  expect(local.member.auth.user(INVITE)).toBeUndefined()
  expect(await add('http://m3:2380')).toBe('etcdserver: user name not found')
})

test('only one of two concurrent uses of an invite succeeds', async () => {
  const answers = await Promise.all([add('http://m2:2380'), add('http://m3:2380')])
  expect([...answers].sort()).toEqual(['done', 'etcdserver: user name not found'])
  expect(urls()).toHaveLength(2)
})

test('an invite stays valid if adding the member fails', async () => {
  expect(await add('http://m0:2380')).toBe('etcdserver: Peer URLs already exists')
  expect(await add('http://m2:2380')).toBe('done')
})

test.each([
  ['3.5.0', true],
  ['3.4.0', false],
])('at cluster version %s, an invite that was consumed in vain is restored: %s', async (version, isRestored) => {
  vi.spyOn(local.member.membership, 'version', 'get').mockReturnValue(parseVersion(version))
  // As if another member took the URL after the first check.
  vi.spyOn(local.member.members, 'refusalToAdd').mockReturnValueOnce(undefined)
  expect(await add('http://m0:2380')).toBe('etcdserver: Peer URLs already exists')
  await ask('lease', { TTL: 60 })
  expect(local.member.auth.user(INVITE) !== undefined).toBe(isRestored)
})

test('an invite adds a voter that does not enlarge the quorum', async () => {
  const { membership } = local.member
  const twoVoters = [...membership.members(), ...membership.members()]
  vi.spyOn(membership, 'members').mockReturnValueOnce(twoVoters)
  expect(await add('http://m2:2380', INVITE, false)).toBe('done')
  expect(membership.votingMembers()).toHaveLength(2)
})

test('an invite grants no other permission', async () => {
  expect(await add('http://m2:2380', INVITE, false)).toBe(DENIED)
  const key = new Uint8Array([97])
  for (const [name, request] of [
    ['range', { key }],
    ['lease', { TTL: 60 }],
    ['promote', { ID: 5n }],
    ['userList', {}],
    ['txn', {}],
    ['userAdd', { name: 'mine', password: 'p' }],
  ] as const)
    expect(`${name}: ${await ask(name, request, INVITE)}`).toBe(`${name}: ${DENIED}`)
  expect(urls()).toHaveLength(1)
})

test.each(['Watch/Watch', 'Lease/LeaseKeepAlive'])('an invite cannot open %s', async (name) => {
  const method = called(name, rpc.LeaseLeasesRequest, rpc.LeaseRevokeResponse)
  const stream = local.channel.stream(method, { metadata: { user: INVITE } })
  void stream.end()
  await expect(stream.responses[Symbol.asyncIterator]().next()).rejects.toThrow(DENIED)
})

test('an expired invite and an invite name without a user are rejected', async () => {
  const old = invite('m2', 1_000_000_000)
  await ask('userAdd', { name: old, password: 'p' })
  expect(await add('http://m2:2380', old)).toBe(DENIED)
  expect(await add('http://m2:2380', invite('m3'))).toBe('etcdserver: user name not found')
})

test('an invite can remove an unstarted learner, but not a connected member', async () => {
  await add('http://m2:2380', 'root')
  const [unused] = local.member.membership.learners()
  expect(await ask('remove', { ID: unused?.id }, INVITE)).toBe('done')
  const own = invite('m0')
  await ask('userAdd', { name: own, password: 'p' })
  expect(await ask('remove', { ID: local.member.id }, own)).toContain('still connected')
  expect(await ask('remove', { ID: local.member.id }, INVITE)).toBe(DENIED)
})

test('an invite removes only one unstarted learner, and leaves no user behind', async () => {
  const removeNew = async (url: string, user: string): Promise<string> => {
    await add(url, 'root')
    return ask('remove', { ID: local.member.membership.learners()[0]?.id }, user)
  }
  expect(await removeNew('http://m2:2380', INVITE)).toBe('done')
  expect(await removeNew('http://m3:2380', INVITE)).toBe(DENIED)
  expect(await removeNew('http://m3:2380', 'root')).toBe('done')
  expect(await ask('remove', { ID: 5n }, INVITE)).toBe('etcdserver: member not found')
  expect(await add('http://m4:2380')).toBe('done')
  await worksUntil('only root is left', () => local.member.auth.userNames().length === 1)
})
