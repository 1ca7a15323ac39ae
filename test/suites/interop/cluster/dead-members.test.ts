// Goal: a joining member replaces a dead one, also in a cluster with etcd, and the dead one learns
// of it when it returns. Method: kill real processes that have --replace-dead-members-after=5s, and
// check the member list.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { mustEtcdctl } from '../support/etcdctl.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { MemberProcess } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const TIMEOUT_MS = 90_000
const AFTER = '--replace-dead-members-after=5s'

async function joining(cluster: Cluster, name: string): Promise<MemberProcess> {
  const directory = join(cluster.directory, name)
  mkdirSync(directory)
  const url = async (): Promise<string> => `http://127.0.0.1:${await freePort()}`
  const urls = { clientUrl: await url(), peerUrl: await url() }
  const flags = ['--join', cluster.endpoints.join(','), AFTER]
  const member = new MemberProcess({ kind: 'ours', name, directory, ...urls, flags })
  cluster.members.push(member)
  member.start()
  return member
}

/** Resolves when the member list has exactly these members, all as voters. */
const vote = (endpoints: readonly string[], names: readonly string[]): Promise<unknown> =>
  until(
    `${names.join(', ')} vote`,
    async () => {
      const list = await mustEtcdctl({ endpoints, args: ['member', 'list'] })
      const rows = list.split('\n').map((row) => row.split(', '))
      const voters = rows.flatMap(([, , name = '', , , isLearner]) =>
        isLearner === 'false' ? [name] : [],
      )
      if (rows.length !== names.length || voters.sort().join() !== [...names].sort().join())
        throw new Error(list)
      return true
    },
    TIMEOUT_MS,
  )

const endpointsOf = (members: readonly MemberProcess[]): readonly string[] =>
  members.map(({ clientUrl }) => clientUrl)

describeWith(['daemon', 'etcdctl'], 'a dead member in a cluster of ours', () => {
  let cluster: Cluster
  logsOnFailure(() => cluster)
  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'dead', kinds: ['ours', 'ours', 'ours'], flags: [AFTER] })
  })
  afterAll(() => cluster?.destroy())

  test('is replaced by a joining member, and exits when it restarts', async () => {
    const [dead, one, other] = cluster.members
    if (dead === undefined || one === undefined || other === undefined)
      throw new Error('there are three')
    const others = [one, other]
    await cluster.ctl(['put', 'a', 'before'], { at: one })
    await dead.kill()
    const next = await joining(cluster, 'next')
    const living = [...others, next]
    await vote(
      endpointsOf(others),
      living.map(({ name }) => name),
    )
    expect(others.map((member) => member.log()).join()).toContain('removing a dead member')
    expect(await cluster.ctl(['get', 'a', '--print-value-only'], { at: next })).toBe('before')
    dead.start()
    expect(await dead.ended()).toMatchObject({ code: 0 })
  })
})

describeWith(['daemon', 'etcdctl', 'etcd-3.7'], 'a dead member in a cluster with etcd', () => {
  let cluster: Cluster
  logsOnFailure(() => cluster)
  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'dead-mixed', kinds: ['ours', 'ours'], flags: [AFTER] })
  })
  afterAll(() => cluster?.destroy())

  test('is removed while one of our members leads', async () => {
    const [one, other] = cluster.members
    if (one === undefined || other === undefined) throw new Error('there are two')
    const directory = join(cluster.directory, 'go')
    mkdirSync(directory)
    const urls = {
      clientUrl: `http://127.0.0.1:${await freePort()}`,
      peerUrl: `http://127.0.0.1:${await freePort()}`,
    }
    const add = ['member', 'add', 'go', `--peer-urls=${urls.peerUrl}`]
    await until('it may be added', () => cluster.ctl(add), TIMEOUT_MS)
    const named = [...cluster.members.map(({ name, options }) => `${name}=${options.peerUrl}`)]
    const initial = [...named, `go=${urls.peerUrl}`].join(',')
    const flags = ['--initial-cluster-state=existing', `--initial-cluster=${initial}`]
    const go = new MemberProcess({ kind: 'etcd-3.7', name: 'go', directory, ...urls, flags })
    cluster.members.push(go)
    go.start()
    await vote([one.clientUrl], [one.name, other.name, 'go'])
    await other.kill()
    const next = await joining(cluster, 'next')
    const lead = async (): Promise<boolean> => {
      const args = ['endpoint', 'status', '-w', 'json']
      const text = await mustEtcdctl({ endpoints: [go.clientUrl], args })
      const [, leader] = /"leader":(\d+)/.exec(text) ?? []
      const [, self] = /"member_id":(\d+)/.exec(text) ?? []
      if (leader !== self) return true
      const list = await mustEtcdctl({ endpoints: [go.clientUrl], args: ['member', 'list'] })
      const id =
        list
          .split('\n')
          .find((row) => row.includes(` ${one.name},`))
          ?.split(',')[0] ?? ''
      await mustEtcdctl({ endpoints: [go.clientUrl], args: ['move-leader', id] })
      return true
    }
    // On a busy machine the member of etcd may lead again.
    const isGone = async (): Promise<boolean> => {
      await lead()
      const list = await mustEtcdctl({ endpoints: [one.clientUrl], args: ['member', 'list'] })
      return !list.includes(` ${other.name},`)
    }
    await until('one of ours leads, and the dead one goes', isGone, TIMEOUT_MS)
    await vote(endpointsOf([one, next]), [one.name, 'go', 'next'])
  })
})
