// Goal: etcd members and ours work together in one cluster. Method: mixed clusters with default
// flags and either kind of leader; writes, leases and watches through each member; each member is
// killed and restarted; a member of the minority kind is added and removed.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
import { prefixEnd, V3Client } from '../support/clients/v3-client.js'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { onlyLong } from '../support/long-run.js'
import type { MemberKind, ReleasedKind } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { LightWriter } from '../support/scenarios/light-writer.js'
import { writeAllKinds } from '../support/scenarios/write-all-kinds.js'
import { until } from '../support/until.js'

async function checkLeases(cluster: Cluster): Promise<void> {
  for (const at of cluster.members) {
    const granted = await cluster.ctl(['lease', 'grant', '60'], { at })
    const id = /lease ([0-9a-f]+) granted with TTL\(60s\)/.exec(granted)?.[1] ?? 'none'
    await cluster.ctl(['put', `leased/${at.name}`, 'x', '--lease', id], { at })
    for (const through of cluster.members) {
      // A leader serves lease requests from its applied state, so this waits until it has the lease
      // and its key.
      expect(await cluster.ctl(['get', `leased/${at.name}`], { at: through })).toContain('\nx')
      const kept = await cluster.ctl(['lease', 'keep-alive', '--once', id], { at: through })
      expect(kept).toBe(`lease ${id} keepalived with TTL(60)`)
      const life = await cluster.ctl(['lease', 'timetolive', id, '--keys'], { at: through })
      expect(life).toMatch(
        /granted with TTL\(60s\), remaining\((?:60|5\d)s\), attached keys\(\[leased/,
      )
    }
    await cluster.ctl(['lease', 'revoke', id], { at })
    expect(await cluster.ctl(['get', `leased/${at.name}`], { at })).toBe('')
  }
}

/** Puts a key with a short lease. Returns a function that waits for the key to expire. */
async function putExpiring(cluster: Cluster): Promise<() => Promise<unknown>> {
  const [at] = cluster.members
  if (at === undefined) throw new Error('no member')
  // Long enough to last until its key is put, even on a machine that stalls.
  const granted = await cluster.ctl(['lease', 'grant', '5'], { at })
  const id = /lease ([0-9a-f]+) granted/.exec(granted)?.[1] ?? 'none'
  await cluster.ctl(['put', 'expires', 'x', '--lease', id], { at })
  return () =>
    until('the lease expires', async () => (await cluster.ctl(['get', 'expires'])) === '')
}

async function checkWatches(cluster: Cluster): Promise<void> {
  const key = 'watched/'
  const clients = cluster.members.map(({ clientUrl }) => new V3Client(clientUrl))
  try {
    const first = await clients[0]?.put(`${key}0`, 'first')
    const start_revision = Number(first?.header.revision)
    const seen = clients.map((client) => {
      const values: string[] = []
      const create = { key, range_end: prefixEnd(key), start_revision }
      client.watch(
        create,
        ({ events }) => values.push(...events.map(({ type, kv }) => `${type} ${kv.value}`)),
        () => {},
      )
      return values
    })
    const expected = ['PUT first']
    for (const [at, client] of clients.entries()) {
      await client.put(`${key}${at}`, `from ${at}`)
      expected.push(`PUT from ${at}`)
    }
    for (const values of seen) {
      await until('all events', () => values.length >= expected.length)
      expect(values).toEqual(expected)
    }
  } finally {
    for (const client of clients) client.close()
  }
}

async function checkKills(cluster: Cluster): Promise<void> {
  const writer = new LightWriter(cluster.members.map(({ clientUrl }) => clientUrl))
  writer.start()
  for (const member of cluster.members) {
    await member.kill()
    const before = writer.acknowledgedCount
    await until('writes continue without it', () => writer.acknowledgedCount > before + 10)
    member.start()
    await cluster.healthy()
  }
  await writer.stop()
  for (const { clientUrl } of cluster.members) expect(await writer.lostAt(clientUrl)).toEqual([])
}

type Mixed = Exclude<MemberKind, ReleasedKind>
type Mix = readonly [title: string, kinds: readonly Mixed[], added: Mixed, version: string]
const mixes: readonly Mix[] = [
  ...sampled<Mix>([
    ['two of etcd and one of ours', ['etcd', 'etcd', 'ours'], 'ours', '3.4.0'],
    ['two of ours and one of etcd', ['ours', 'ours', 'etcd'], 'etcd', '3.4.0'],
    ['one each of ours, etcd 3.5 and 3.6', ['ours', 'etcd-3.5', 'etcd-3.6'], 'ours', '3.5.0'],
  ]),
  ['one of ours and two of etcd 3.7', ['ours', 'etcd-3.7', 'etcd-3.7'], 'ours', '3.7.0'],
  ...onlyLong<Mix>(
    ['one of ours and two of etcd 3.5', ['ours', 'etcd-3.5', 'etcd-3.5'], 'ours', '3.5.0'],
    ['two of ours and one of etcd 3.6', ['ours', 'ours', 'etcd-3.6'], 'etcd-3.6', '3.6.0'],
    ['one each of ours, etcd 3.4 and 3.5', ['ours', 'etcd', 'etcd-3.5'], 'ours', '3.4.0'],
    ['one each of ours, etcd 3.6 and 3.7', ['ours', 'etcd-3.6', 'etcd-3.7'], 'ours', '3.6.0'],
  ),
]

for (const [title, kinds, added, version] of mixes) {
  const others = [...new Set(kinds)].filter((kind) => kind !== 'ours')
  describeWith([...others, 'etcdctl', 'daemon'], title, () => {
    let cluster: Cluster
    logsOnFailure(() => cluster)

    beforeAll(async () => {
      cluster = await Cluster.start({ name: 'mixed', kinds })
    })
    afterAll(() => cluster?.destroy())

    const sides: readonly MemberKind[] = [...others, 'ours']
    for (const side of sides) {
      test(`with a leader of ${side}, writes, leases and watches work through each member`, async () => {
        const leader = cluster.members.find(({ options }) => options.kind === side)
        if (leader === undefined) throw new Error(`no member of ${side}`)
        await cluster.moveLeader(leader)
        await writeAllKinds(cluster, `led-by-${side}`)
        const expiry = await putExpiring(cluster)
        await checkLeases(cluster)
        await checkWatches(cluster)
        await expiry()
        expect(await cluster.leader()).toBe(leader)
        expect((await cluster.hashes()).size).toBe(1)
      })
    }

    test('all members report the lowest version as the cluster version, and list all names', async () => {
      // The leader polls all versions every five seconds, and uses 3.0 while a member does not
      // respond.
      for (const { clientUrl, name } of cluster.members)
        await until(`${name} reports it`, async () => {
          const shown = (await (await fetch(`${clientUrl}/version`)).json()) as object
          expect(shown).toHaveProperty('etcdcluster', version)
          return true
        })
      // Each member reads the names from its own Raft log, and versions differ in the entry formats
      // that they read.
      for (const at of cluster.members)
        await until(`${at.name} knows all names`, async () => {
          const list = await cluster.ctl(['member', 'list'], { at })
          return cluster.members.every(({ name }) => list.includes(`, ${name}, `))
        })
    })

    test('a compaction applies to all members, and HashKV still agrees', async () => {
      const [{ revision = 0 } = {}] = await cluster.status()
      await cluster.ctl(['compaction', String(revision - 5)])
      for (const at of cluster.members) {
        const old = await cluster.tryCtl(['get', 'x', '--rev', '3'], { at })
        expect(old.stderr).toContain('etcdserver: mvcc: required revision has been compacted')
      }
      expect((await cluster.hashes()).size).toBe(1)
    })

    // Restarts are the same for all versions, so one version is enough.
    if (version === '3.4.0')
      test('killing and restarting each member under load loses nothing, and HashKV agrees', async () => {
        await checkKills(cluster)
        expect((await cluster.hashes()).size).toBe(1)
      })

    test(`a member of ${added} joins, serves, and leaves`, async () => {
      const member = await cluster.add(added)
      await writeAllKinds(cluster, 'four')
      expect((await cluster.hashes()).size).toBe(1)
      await cluster.remove(member)
      await writeAllKinds(cluster, 'three')
    })
  })
}
