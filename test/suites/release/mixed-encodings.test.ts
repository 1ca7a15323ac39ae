// Goal: a request means the same to every member, however a client encodes it. Method: generated
// encodings go through our member of a mixed cluster, and to a single etcd 3.7 as the reference.
import { Client, credentials } from '@grpc/grpc-js'
import { Etcd3 } from 'etcd3'
import { expect, onTestFinished, test } from 'vitest'
import * as rpc from '../../../src/wire/rpc.js'
import { LAST_RELEASE } from '../../../tools/check/releases.mjs'
import { OddEncoder } from '../../support/odd-input/odd-encoding.js'
import { proposedRequests } from '../../support/odd-input/proposed-requests.js'
import { testSeed } from '../../support/test-seed.mjs'
import { createRandom } from '../crash/random.js'
import { Cluster } from '../interop/support/cluster.js'
import type { MemberKind, MemberProcess } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'

const ROUNDS = 8
const PEERS = ['etcd-3.5', 'etcd-3.6', 'etcd-3.7'] as const
const FLAGS = ['--bcrypt-cost=4', '--initial-election-tick-advance=false']

/** The first member leads. etcd 3.7 would ignore the cluster version that a leader of 3.5 sets. */
async function start(...kinds: MemberKind[]): Promise<Cluster> {
  const cluster = await Cluster.start({
    name: 'mixed-encodings',
    kinds,
    flags: FLAGS,
    adapt: async (planned) => ({
      ...planned,
      constantFlags: [`--election-timeout=${planned.kind === kinds[0] ? 2000 : 40_000}`],
    }),
  })
  onTestFinished(() => cluster.destroy())
  return cluster
}

function senderTo({ clientUrl }: MemberProcess) {
  const client = new Client(new URL(clientUrl).host, credentials.createInsecure())
  onTestFinished(() => client.close())
  const same = (bytes: Buffer): Buffer => bytes
  return (method: string, request: Uint8Array = Buffer.of()) =>
    new Promise<Buffer>((resolve, reject) => {
      client.makeUnaryRequest(
        `/etcdserverpb.${method}`,
        same,
        same,
        Buffer.from(request),
        (error, response) => (response === undefined ? reject(error) : resolve(response)),
      )
    })
}

/** The keys, and the state that HashKV does not cover. */
async function stateOf(member: MemberProcess) {
  const send = senderTo(member)
  const all = rpc.RangeRequest.encode({ key: Buffer.of(0), rangeEnd: Buffer.of(0) })
  const { kvs, header } = rpc.RangeResponse.decode(await send('KV/Range', all))
  const { users } = rpc.AuthUserListResponse.decode(await send('Auth/UserList'))
  const { roles } = rpc.AuthRoleListResponse.decode(await send('Auth/RoleList'))
  const { authRevision } = rpc.AuthStatusResponse.decode(await send('Auth/AuthStatus'))
  const { leases } = rpc.LeaseLeasesResponse.decode(await send('Lease/LeaseLeases'))
  const permissions = []
  for (const role of roles) {
    const response = await send('Auth/RoleGet', rpc.AuthRoleGetRequest.encode({ role }))
    permissions.push(rpc.AuthRoleGetResponse.decode(response).perm)
  }
  const leaseIds = new Set(leases.map(({ ID }) => ID))
  return { revision: header?.revision, kvs, users, roles, permissions, authRevision, leaseIds }
}

const released = `released-${LAST_RELEASE.version}` as const

describeWith(['daemon', 'etcdctl', ...PEERS, `etcd-${released}`], 'a mixed cluster', () => {
  test('applies unusual encodings as etcd 3.7 does, on every member', async () => {
    const cluster = await start('ours', ...PEERS, released)
    const reference = (await start('etcd-3.7')).member('etcd-3.71')
    const senders = [cluster.member('ours1'), reference].map(senderTo)
    const random = createRandom(testSeed())
    for (let round = 1; round <= ROUNDS; round++) {
      const odd = new OddEncoder(random, round + 1)
      for (const [method, codec, init] of proposedRequests(random, round)) {
        const sent = odd.encode(codec, init)
        const outcomes = senders.map((send) => send(method, sent).then(() => 'OK', String))
        const [ours, etcds] = await Promise.all(outcomes)
        expect(ours, `${method} ${Buffer.from(sent).toString('hex')}`).toBe(etcds)
      }
    }
    const wanted = await stateOf(reference)
    for (const member of cluster.members) expect(await stateOf(member), member.name).toEqual(wanted)
    expect((await cluster.hashes()).size).toBe(1)
  })

  test('deletes one key on every member for inRange() of etcd3', async () => {
    const cluster = await start('ours', 'ours', 'etcd-3.6')
    const client = new Etcd3({ hosts: cluster.member('ours1').clientUrl })
    onTestFinished(() => client.close())
    for (const key of 'abcd') await client.put(key).value(key)
    await client.delete().inRange('b')
    for (const member of cluster.members) {
      const { kvs } = await stateOf(member)
      expect(
        kvs.map(({ key }) => Buffer.from(key).toString()),
        member.name,
      ).toEqual([...'acd'])
    }
    expect((await cluster.hashes()).size).toBe(1)
  })
})
