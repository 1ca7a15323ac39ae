// Goal: a leader of either kind catches up a lagging member of the other kind by snapshot. Method:
// one member is down until the leader has compacted the entries that it needs; after its restart it
// must have the same keys, users and v2 store. etcd keeps 5,000 entries, and ours as many as its
// flag says. Without that flag, ours sends the entries from its WAL instead.
import { afterEach, expect, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
import { V3Client } from '../support/clients/v3-client.js'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { onlyLong } from '../support/long-run.js'
import type { MemberKind, MemberProcess } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

/** A snapshot includes v2 keys if there are any; etcd 3.6 and later have none. */
const ENVIRONMENTS: Partial<Record<MemberKind, Readonly<Record<string, string>>>> = {
  ours: { ETCD_SNAPSHOT_CATCHUP_ENTRIES: '10', ETCD_ENABLE_V2: 'true' },
  etcd: { ETCD_ENABLE_V2: 'true' },
  'etcd-3.5': { ETCD_ENABLE_V2: 'true' },
}

/** Appends `count` entries to the Raft log, with many writes in flight. */
async function write(at: MemberProcess, count: number): Promise<void> {
  const client = new V3Client(at.clientUrl)
  const writers = Array.from({ length: 50 }, async (_, writer) => {
    for (let left = count / 50; left > 0; left -= 1)
      await client.put(`many/${writer}`, `value ${left}`, 30_000)
  })
  await Promise.all(writers)
  client.close()
}

describeWith(
  ['daemon', 'etcd', 'etcd-3.5', 'etcd-3.6', 'etcd-3.7', 'etcdctl'],
  'snapshots between members of both kinds',
  () => {
    let cluster: Cluster | undefined
    afterEach(async () => {
      await cluster?.destroy()
      cluster = undefined
    })
    logsOnFailure(() => cluster)

    async function catchUp(
      leading: MemberKind,
      behind: MemberKind,
      entries: number,
    ): Promise<void> {
      const current = await Cluster.start({
        name: 'snapshots',
        kinds: [leading, leading, behind],
        flags: ['--snapshot-count', '100'],
        adapt: async (options) => ({ ...options, environment: ENVIRONMENTS[options.kind] ?? {} }),
      })
      cluster = current
      const [first, , last] = current.members
      if (first === undefined || last === undefined) throw new Error('no members')
      await current.moveLeader(first)
      await current.ctl(['put', 'before', 'x'])
      await last.kill()
      await write(first, entries)
      const granted = await current.ctl(['lease', 'grant', '600'])
      const lease = /lease ([0-9a-f]+)/.exec(granted)?.[1] ?? ''
      await current.ctl(['put', 'leased', 'kept', '--lease', lease])
      for (const args of ['role add r', 'user add ann:secret', 'user grant-role ann r'])
        await current.ctl(args.split(' '))
      last.start()
      await current.healthy(60_000)
      await until('it has the last write', async () => {
        const got = await current.ctl(['get', 'leased', '--consistency=s'], { at: last })
        return got === 'leased\nkept'
      })
      expect(last.log()).toMatch(/applied snapshot|received and saved database snapshot/)
      expect((await current.hashes()).size).toBe(1)
      expect(await current.ctl(['lease', 'timetolive', lease, '--keys'], { at: last })).toContain(
        'attached keys([leased])',
      )
      expect(await current.ctl(['user', 'get', 'ann'], { at: last })).toBe('User: ann\nRoles: r')
      // It keeps working after a restart, and as part of the quorum.
      await last.restart()
      await current.healthy(60_000)
      await current.ctl(['put', 'after', 'the snapshot'], { at: last })
      expect((await current.hashes()).size).toBe(1)
    }

    test.each<MemberKind>([
      'etcd-3.7',
      ...onlyLong<MemberKind>('ours', 'etcd', 'etcd-3.5', 'etcd-3.6'),
    ])('ours catches up %s from its WAL', async (kind) => {
      const current = await Cluster.start({ name: 'from-wal', kinds: ['ours', 'ours', kind] })
      cluster = current
      const [first, , last] = current.members
      if (first === undefined || last === undefined) throw new Error('no members')
      await current.moveLeader(first)
      await until('the cluster has its version', async () => {
        const versions = await (await fetch(`${last.clientUrl}/version`)).text()
        return /"etcdcluster":"3\.[4-9]/.test(versions)
      })
      // The backend must be larger than the missed entries.
      const client = new V3Client(first.clientUrl)
      await client.put('large', 'x'.repeat(1_000_000), 30_000)
      client.close()
      await current.ctl(['put', 'before', 'x'], { at: last })
      await last.kill()
      await write(first, 6000)
      last.start()
      await current.healthy(60_000)
      expect((await current.hashes()).size).toBe(1)
      expect(first.log()).toContain('reading the WAL for a lagging follower')
      expect(last.log()).not.toMatch(/applied snapshot|received and saved database snapshot/)
    })

    test.each<MemberKind>([
      ...sampled(['etcd', 'etcd-3.7']),
      ...onlyLong<MemberKind>('etcd-3.5', 'etcd-3.6'),
    ])('ours catches up %s', (kind) => catchUp('ours', kind, 1500))
    test.each<MemberKind>([
      ...sampled(['etcd-3.5', 'etcd-3.6']),
      ...onlyLong<MemberKind>('etcd', 'etcd-3.7'),
    ])('%s catches up ours', (kind) => catchUp(kind, 'ours', 6000))
  },
)
