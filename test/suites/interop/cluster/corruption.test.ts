// Goal: corruption checks find a member with different data and accuse no other, in any mix of
// leaders and programs. Method: change one value in a stopped member's store without breaking its
// checksums, restart it, and run the checks of etcd 3.4 and 3.5 at short intervals.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
import { Cluster } from '../support/cluster.js'
import { damageStore } from '../support/damage-store.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import type { MemberKind, MemberProcess } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { pause, until, untilReady } from '../support/until.js'

const SOUND = 'the-sound-value'
const DAMAGED = 'the-other-value'
const PERIODIC = ['--experimental-corrupt-check-time', '1s']
const COMPACTIONS = [
  ...['--experimental-compact-hash-check-enabled', '--experimental-compact-hash-check-time=1s'],
]

describeWith(['daemon', 'etcd', 'etcd-3.5', 'etcdctl'], 'corruption', () => {
  let cluster: Cluster | undefined
  afterEach(async () => {
    await cluster?.destroy()
    cluster = undefined
  })
  logsOnFailure(() => cluster)

  async function started(kinds: readonly MemberKind[], flags: readonly string[]): Promise<Cluster> {
    cluster = await Cluster.start({ name: 'corruption', kinds, flags })
    await cluster.ctl(['put', 'a', SOUND])
    await cluster.ctl(['put', 'b', 'x'])
    return cluster
  }

  async function damage(member: MemberProcess): Promise<void> {
    await member.stop()
    await damageStore(member, { from: SOUND, to: DAMAGED })
    member.start()
    // It may already be unhealthy by then.
    const version = async (): Promise<boolean> => (await fetch(`${member.clientUrl}/version`)).ok
    await untilReady('it serves', version)
  }

  const numberOf = async (of: Cluster, member: MemberProcess): Promise<bigint> =>
    BigInt(`0x${await of.idOf(member)}`)
  const alarms = (of: Cluster): Promise<string> => of.ctl(['alarm', 'list'])

  test.each<{ kinds: readonly MemberKind[]; leader: number; damaged: number }>([
    ...sampled([
      { kinds: ['ours', 'ours', 'ours'], leader: 0, damaged: 1 },
      // The leader that runs the check is itself the corrupt member.
      { kinds: ['ours', 'ours', 'ours'], leader: 0, damaged: 0 },
    ]),
    ...sampled([
      { kinds: ['ours', 'etcd', 'etcd'], leader: 0, damaged: 1 },
      { kinds: ['etcd', 'ours', 'ours'], leader: 0, damaged: 1 },
      { kinds: ['ours', 'etcd-3.5', 'etcd-3.5'], leader: 0, damaged: 1 },
      { kinds: ['etcd-3.5', 'ours', 'ours'], leader: 0, damaged: 1 },
    ]),
  ])('the leader finds the corrupt member: %o', async ({ kinds, leader, damaged }) => {
    const of = await started(kinds, PERIODIC)
    const [leading, bad] = [of.members[leader], of.members[damaged]]
    if (leading === undefined || bad === undefined) throw new Error('no such member')
    // Another leader would find it first.
    await of.moveLeader(leading)
    await damage(bad)
    const id = await numberOf(of, bad)
    await of.moveLeader(leading)
    const listed = await until('the alarm', async () => (await alarms(of)) || undefined)
    // Up to 3.5, etcd raises the alarm for the whole cluster, without a member id.
    const name = leading.options.kind === 'ours' ? `memberID:${id} ` : ''
    expect(listed).toBe(`${name}alarm:CORRUPT `)
    const put = await of.tryCtl(['put', 'c', 'x'])
    expect(put.stderr).toContain('etcdserver: corrupt cluster')
    // Reads still work.
    expect(await of.ctl(['get', 'b', '--print-value-only'])).toBe('x')
    await of.ctl(['alarm', 'disarm'])
  })

  test.each<{ kinds: readonly MemberKind[] }>([
    { kinds: ['ours', 'ours', 'ours'] },
    ...sampled([
      { kinds: ['ours', 'etcd', 'etcd'] },
      { kinds: ['etcd', 'ours', 'ours'] },
      { kinds: ['ours', 'etcd-3.5', 'etcd-3.5'] },
    ]),
  ])('no healthy member is accused during writes, deletions and compactions: %o', async ({
    kinds,
  }) => {
    // Without live keys, etcd's full hash depends on the compaction's progress, so even a single
    // member accuses itself. Compaction hashes do not have this problem, but Debian's 3.4 cannot
    // compare them.
    const comparesAll = ['--experimental-corrupt-check-time', '100ms']
    const isOurs = kinds.every((kind) => kind === 'ours')
    const has34 = kinds.includes('etcd')
    const flags = isOurs ? [...comparesAll, ...COMPACTIONS] : has34 ? comparesAll : COMPACTIONS
    const of = await started(kinds, flags)
    for (let round = 0; round < 30; round++) {
      await of.ctl(['put', `k${round % 3}`, 'x'.repeat(round)])
      if (round % 5 === 4) await of.ctl(['del', has34 ? 'k' : '', '--prefix'])
      const [row] = await of.status()
      if (round % 2 === 1) await of.ctl(['compact', String(row?.revision ?? 1)])
    }
    await pause(1500)
    expect(await alarms(of)).toBe('')
  })

  test.each<{ kinds: readonly MemberKind[] }>(
    sampled([{ kinds: ['ours', 'ours', 'ours'] }, { kinds: ['ours', 'etcd-3.5', 'etcd-3.5'] }]),
  )('compaction hashes also reveal a corrupt member: %o', async ({ kinds }) => {
    const of = await started(kinds, COMPACTIONS)
    const [leading, bad] = of.members
    if (leading === undefined || bad === undefined) throw new Error('no such member')
    await damage(bad)
    await of.moveLeader(leading)
    await of.ctl(['put', 'b', 'y'])
    const [row] = await of.status()
    await of.ctl(['compact', String(row?.revision ?? 1)])
    const listed = await until('the alarm', async () => (await alarms(of)) || undefined)
    expect(listed).toBe(`memberID:${await numberOf(of, bad)} alarm:CORRUPT `)
    expect(leading.log()).toContain('Detected compaction hash mismatch')
  })

  test('the initial corruption check stops a corrupt member from serving', async () => {
    const of = await started(['ours', 'etcd', 'etcd'], [])
    const [ours] = of.members
    if (ours === undefined) throw new Error('no such member')
    const checked = [...of.joinFlags(), '--experimental-initial-corrupt-check']
    await ours.stop()
    ours.start(checked)
    await of.healthy()
    expect(ours.log()).toContain('initial corruption checking passed; no corruption')
    const id = await of.idOf(ours)
    await ours.stop()
    await damageStore(ours, { from: SOUND, to: DAMAGED })
    ours.start()
    expect(await ours.ended()).toEqual({ code: 1, signal: null })
    expect(ours.log()).toContain(`${id} found data inconsistency with peers`)
  })

  /** With a snapshot, a missing backend is not simply rebuilt from the WAL. */
  async function withoutBackend(kinds: readonly MemberKind[]) {
    const of = await started(kinds, ['--snapshot-count', '3'])
    const [ours] = of.members
    if (ours === undefined) throw new Error('no such member')
    for (const key of ['c', 'd', 'e']) await of.ctl(['put', key, 'x'])
    await until('a snapshot', async () => ours.log().includes('saved snapshot'))
    await ours.stop()
    rmSync(join(ours.dataDir, 'member/leveldb'), { recursive: true })
    ours.start()
    return { of, ours }
  }

  test('a member without its backend skips etcd, and fetches one from this server', async () => {
    const { of, ours } = await withoutBackend(['ours', 'etcd-3.5', 'ours'])
    await of.healthy()
    expect(ours.log()).toContain('fetched and verified a backend')
    expect(await of.ctl(['get', 'a', '--print-value-only'], { at: ours })).toBe(SOUND)
  })

  test('a member without its backend says what to do if all peers run etcd', async () => {
    const { ours } = await withoutBackend(['ours', 'etcd-3.5', 'etcd-3.5'])
    expect(await ours.ended()).toEqual({ code: 1, signal: null })
    expect(ours.log()).toMatch(/the other members run etcd.*replace this member/)
  })
})
