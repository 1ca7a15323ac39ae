/**
 * Goal: our server can replace etcd 2.3. Method: real 2.3.8 members get keys, TTLs, history, users
 * and membership changes, and are stopped. Our members start on their directories, and are compared
 * with 2.3, or with Debian's 3.4 where it can start on a copy. Also covers backups by etcdctl 2.3,
 * joining a running 2.3 cluster, and replacing its members one by one.
 */
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { API_VERSION } from '../../../../src/base/version.js'
import { temporaryDirectory } from '../support/cluster.js'
import { mustEtcdctl, V2_TIMEOUT_FLAGS } from '../support/etcdctl.js'
import { ETCDCTL_23, type MemberKind, MemberProcess } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import {
  askV2,
  enableV2Auth,
  fillV2,
  ofClusterVersion,
  setV2,
  treeOf,
  usersOf,
  v2Index,
} from '../support/scenarios/v2-content.js'
import { until, untilReady } from '../support/until.js'

/** The cluster version once it has only our members. */
const OWN_VERSION = `${API_VERSION}.0`
const SNAPSHOTS = ['--snapshot-count', '30']
/** A lagging member gets a snapshot instead of the entries in the leader's WAL. */
const NO_WAL_CATCH_UP = ['--snapshot-catchup-entries=4999']
/** Writes to a member of ours after the change: more than a snapshot's worth. */
const LATER = 70

/** Writes between two replacements: enough for a snapshot, so that a stopped member needs one. */
const MOVED = 40

interface V2Event {
  readonly node: Readonly<{ createdIndex: number; nodes: readonly unknown[] }>
}

describeWith(['daemon', 'etcd', 'etcdctl', 'etcd-2.3', 'etcdctl-2.3'], 'data of etcd 2.3', () => {
  const members: MemberProcess[] = []
  let directory = ''
  beforeEach(() => {
    directory = temporaryDirectory('etcd-2.3')
  })
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') {
      for (const member of members) console.error(`--- ${member.name}\n${member.log(2500)}`)
    }
    await Promise.all(members.splice(0).map((member) => member.kill()))
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
  })

  async function plan(kind: MemberKind, name: string): Promise<MemberProcess> {
    const url = async (): Promise<string> => `http://127.0.0.1:${await freePort()}`
    const [clientUrl, peerUrl] = [await url(), await url()]
    const own = join(directory, name)
    const member = new MemberProcess({ kind, name, directory: own, clientUrl, peerUrl, flags: [] })
    members.push(member)
    return member
  }

  /** The same member run by another program, on its own data directory or on a copy of it. */
  function heirOf(member: MemberProcess, kind: MemberKind, onCopy = false): MemberProcess {
    const copy = join(directory, `${member.name}-${kind}`)
    if (onCopy) cpSync(member.dataDir, join(copy, 'data'), { recursive: true })
    const flags = kind === 'etcd' ? ['--enable-v2'] : kind === 'ours' ? NO_WAL_CATCH_UP : []
    const place = onCopy ? { directory: copy } : {}
    const heir = new MemberProcess({ ...member.options, ...place, kind, flags })
    members.push(heir)
    return heir
  }

  const initialOf = (...of: readonly MemberProcess[]): readonly string[] => [
    '--initial-cluster',
    of.map(({ name, options }) => `${name}=${options.peerUrl}`).join(','),
  ]
  const serving = (member: MemberProcess): Promise<boolean> =>
    untilReady(`${member.name} serves`, async () => (await fetch(`${member.clientUrl}/health`)).ok)
  const ctl = (member: MemberProcess, ...args: string[]): Promise<string> =>
    mustEtcdctl({
      program: ETCDCTL_23,
      api: '2',
      endpoints: [member.clientUrl],
      args: [...V2_TIMEOUT_FLAGS, ...args],
    })

  /**
   * A new 2.3 cluster, with the leader first, so that stopping another member causes no election.
   */
  async function begun(names: readonly string[], ...flags: string[]): Promise<MemberProcess[]> {
    const started: MemberProcess[] = []
    for (const name of names) started.push(await plan('etcd-2.3', name))
    for (const member of started) member.start([...initialOf(...started), ...flags])
    for (const member of started) await serving(member)
    for (const member of started) {
      await ofClusterVersion(member, '2.3.0')
      // It checks only twice a second whether the cluster version allows auth.
      const hasUsers = async () => (await askV2(member, '/v2/auth/enable')).status === 200
      await until(`${member.name} has users`, hasUsers)
    }
    const [any] = started
    const list = any === undefined ? '' : await ctl(any, 'member', 'list')
    const leads = /name=(\S+) .*isLeader=true/.exec(list)?.[1]
    return started.sort((a, b) => Number(b.name === leads) - Number(a.name === leads))
  }

  async function alone(...flags: string[]): Promise<MemberProcess> {
    const [member] = await begun(['first'], ...flags)
    if (member === undefined) throw new Error('one began')
    return member
  }

  test('a member with snapshots resumes, and expires keys whose TTL passed meanwhile', async () => {
    const old = await alone(...SNAPSHOTS)
    const index = await fillV2(old)
    await enableV2Auth(old)
    const [tree, users] = [await treeOf(old, index), await usersOf(old)]
    const membersOf = async (of: MemberProcess) => (await askV2(of, '/v2/members')).body
    const listed = await membersOf(old)
    await setV2(old, 'open/ends-meanwhile', { value: 'x', ttl: '1' })
    await old.kill()
    const ours = heirOf(old, 'ours')
    ours.start(SNAPSHOTS)
    await serving(ours)
    await ofClusterVersion(ours, OWN_VERSION)
    const past = async (since: number): Promise<V2Event> => {
      const path = `/v2/keys/open/ends-meanwhile?wait=true&waitIndex=${since}`
      return JSON.parse((await askV2(ours, path)).body) as V2Event
    }
    const { node } = await past(index)
    expect(await past(node.createdIndex + 1)).toMatchObject({
      action: 'expire',
      prevNode: { key: '/open/ends-meanwhile', value: 'x', createdIndex: node.createdIndex },
    })
    expect(await treeOf(ours, index)).toEqual(tree)
    expect(await membersOf(ours)).toBe(listed)
    for (let at = 0; at < LATER; at += 1) await setV2(ours, `open/later/k${at}`, { value: 'x' })
    await ours.kill()
    ours.start()
    await serving(ours)
    const { body } = await askV2(ours, '/v2/keys/open/later')
    expect((JSON.parse(body) as V2Event).node.nodes).toHaveLength(LATER)
    expect(await usersOf(ours)).toEqual(users)
  })

  /**
   * etcd 3.4 starts from a snapshot only with an equally new database, which the v3 demo of 2.3
   * creates at a v3 write.
   */
  test.each([
    ['without snapshots', async () => []],
    [
      'with the v3 demo and snapshots',
      async () => [
        ...['--experimental-v3demo', ...SNAPSHOTS],
        ...['--experimental-gRPC-addr', `127.0.0.1:${await freePort()}`],
      ],
    ],
  ])('a member %s gives the same state as with etcd 3.4', async (_, flags) => {
    const more = await flags()
    const old = await alone(...more)
    const index = await fillV2(old)
    await enableV2Auth(old)
    const address = more.at(-1)
    const v3 = (endpoint: string, ...args: string[]): Promise<string> =>
      mustEtcdctl({ endpoints: [endpoint], args })
    if (address !== undefined) await v3(address, 'put', 'v3', 'key')
    await old.stop()
    const seen: unknown[] = []
    for (const kind of ['etcd', 'ours'] as const) {
      const heir = heirOf(old, kind, true)
      heir.start()
      await serving(heir)
      await ofClusterVersion(heir, kind === 'ours' ? OWN_VERSION : '3.4.0')
      seen.push({
        index: await v2Index(heir),
        tree: await treeOf(heir, index),
        users: await usersOf(heir),
        members: (await askV2(heir, '/v2/members')).body,
        v3: await v3(heir.clientUrl, 'get', '--prefix', ''),
      })
      await heir.kill()
    }
    expect(seen[1]).toEqual(seen[0])
  })

  test('a cluster with a removed, an added and a lagging member is imported, and so is its backup', async () => {
    const [first, removed, lagging] = await begun(['one', 'two', 'three'], ...SNAPSHOTS)
    if (first === undefined || removed === undefined || lagging === undefined)
      throw new Error('three')
    const line = (await ctl(first, 'member', 'list'))
      .split('\n')
      .find((listed) => listed.includes(`name=${removed.name} `))
    const id = line?.split(':')[0] ?? ''
    await ctl(first, 'member', 'remove', id)
    await removed.ended()
    const added = await plan('etcd-2.3', 'added')
    await ctl(first, 'member', 'add', 'added', added.options.peerUrl)
    const initial = initialOf(first, lagging, added)
    added.start([...initial, '--initial-cluster-state', 'existing', ...SNAPSHOTS])
    await serving(added)
    await lagging.stop()
    const index = await fillV2(first)
    await enableV2Auth(first)
    const [tree, users] = [await treeOf(first, index), await usersOf(first)]
    const restored = await plan('ours', 'restored')
    await ctl(first, 'backup', '--data-dir', first.dataDir, '--backup-dir', restored.dataDir)
    await Promise.all([first.stop(), added.stop()])

    const heirs = [first, lagging, added].map((member) => heirOf(member, 'ours'))
    for (const heir of heirs) heir.start()
    for (const heir of heirs) await serving(heir)
    for (const heir of heirs) {
      await ofClusterVersion(heir, OWN_VERSION)
      expect(await treeOf(heir, index)).toEqual(tree)
    }
    expect(await usersOf(lagging)).toEqual(users)
    expect(heirs[1]?.log()).toContain('"applied snapshot"')
    const gone = heirOf(removed, 'ours')
    gone.start()
    await gone.ended()
    expect(gone.log()).toContain('the member has been permanently removed from the cluster')

    restored.start(['--force-new-cluster'])
    await serving(restored)
    expect(await treeOf(restored, index)).toEqual(tree)
    expect((await ctl(restored, 'member', 'list')).split('\n')).toHaveLength(1)
  })

  test('running 2.3 members and ours reject each other, and 2.3 can still use its data', async () => {
    const [first, second, third] = await begun(['first', 'second', 'third'])
    if (first === undefined || second === undefined || third === undefined) throw new Error('three')
    await third.stop()
    const ours = heirOf(third, 'ours')
    ours.start()
    const refusal = 'request sent was ignored by remote peer due to server version incompatibility'
    await until('our member logs the rejection', () => ours.log().includes(refusal))
    const check = '"failed to check version compatibility"'
    await until('ours refuses, too', () => ours.log().includes(check))
    const theirs = 'local version is too low: remote['
    await until('2.3 says so', () => first.log().includes(theirs) || second.log().includes(theirs))
    // It keeps requesting votes, and gets none.
    await until('it tried', () => ours.log().split('is starting a new election').length > 2)
    await setV2(first, 'meanwhile', { value: 'x' })
    await ours.stop()
    third.start()
    await until(
      '2.3 continues',
      async () => (await askV2(third, '/v2/keys/meanwhile')).status === 200,
    )
    const joining = await plan('ours', 'joining')
    await ctl(first, 'member', 'add', 'joining', joining.options.peerUrl)
    const initial = initialOf(first, second, third, joining)
    joining.start([...initial, '--initial-cluster-state', 'existing'])
    expect((await joining.ended()).code).toBe(1)
    expect(joining.log()).toContain('"error":"incompatible with current running cluster"')
    expect(joining.log()).toContain('cluster version of remote member is not compatible; too low')
  })

  test('members are replaced one by one without losing an acknowledged write', async () => {
    // The leader comes last, and in the end has entries that no other member acknowledged.
    const old = (await begun(['first', 'second', 'third'], ...SNAPSHOTS)).reverse()
    const heirs = old.map((member) => heirOf(member, 'ours'))
    const [first, last] = [heirs[0], old[2]]
    if (first === undefined || last === undefined) throw new Error('three')
    for (const [at, heir] of heirs.entries()) {
      // The 2.3 members have the quorum until the second one is replaced.
      const serving = at < 2 ? last : first
      const write = async (key: string): Promise<boolean> => {
        await setV2(serving, `before${at}/${key}`, { value: 'x' })
        return true
      }
      await until(`writes continue before change ${at}`, () => write('first'), 40_000)
      // An election on a busy machine may refuse a write, which is then not acknowledged.
      for (let n = 0; n < MOVED; n += 1)
        await until(`k${n} is written before change ${at}`, () => write(`k${n}`))
      const lost = at === 2 && expect(setV2(last, 'lost', { value: 'x' })).rejects.toThrow()
      await old[at]?.stop()
      await lost
      heir.start()
    }
    for (const heir of heirs) {
      await ofClusterVersion(heir, OWN_VERSION)
      for (const at of heirs.keys()) {
        const held = async (): Promise<number> => {
          const { body } = await askV2(heir, `/v2/keys/before${at}`)
          return (JSON.parse(body) as V2Event).node.nodes.length
        }
        await until(`${heir.name} has all`, async () => (await held()) === MOVED + 1)
      }
      expect((await askV2(heir, '/v2/keys/lost')).status).toBe(404)
    }
  })
})
