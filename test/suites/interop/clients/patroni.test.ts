// Goal: Patroni in v3 mode, which uses the JSON gateway, manages a PostgreSQL pair on this server.
// Method: as in v2/patroni.test.ts; each round kills a follower, then the leader, then the primary.
// The short suite has one PostgreSQL and kills only our leader; PATRONI_KILLS=10 runs the long one.

import { rmSync } from 'node:fs'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { reportOmitted } from '../../../support/omitted.js'
import { PatroniMember, postgresFolder, SCOPE, sql } from '../support/clients/patroni.js'
import { RowWitness, SplitBrainWitness } from '../support/clients/patroni-witnesses.js'
import { Cluster } from '../support/cluster.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const KILLS = Number(process.env.PATRONI_KILLS ?? 1)
const isLong = process.env.PATRONI_KILLS !== undefined || process.env.INTEROP_LONG === 'true'
const ROUND_MAX_MS = 180_000
const STEP_MAX_MS = 90_000

describeWith(['daemon', 'etcdctl', 'patroni', 'postgresql-15'], 'Patroni on the v3 API', () => {
  let cluster: Cluster
  let directory = ''
  let members: readonly [PatroniMember, PatroniMember]
  let rows: RowWitness
  let split: SplitBrainWitness

  const step = (what: string, isDone: () => Promise<boolean> | boolean): Promise<boolean> =>
    until(what, async () => (await isDone()) || undefined, STEP_MAX_MS)
  const isPrimary = (member: PatroniMember): Promise<boolean> =>
    member.is('primary').catch(() => false)
  const isStandby = (member: PatroniMember): Promise<boolean> =>
    member.is('sync').catch(() => false)
  const moreRows = (): Promise<boolean> => {
    const before = rows.acknowledged.length
    return step('rows are acknowledged', () => rows.acknowledged.length > before + 2)
  }

  beforeAll(async () => {
    const kinds = ['ours', 'ours', 'ours'] as const
    cluster = await Cluster.start({ name: 'patroni-v3', kinds, flags: ['--enable-v2=false'] })
    directory = postgresFolder()
    const etcdHosts = cluster.members.map(({ clientUrl }) => new URL(clientUrl).host)
    const options = { directory, etcdHosts, api: 'etcd3' } as const
    members = [
      await PatroniMember.create({ name: 'pg1', ...options }),
      await PatroniMember.create({ name: 'pg2', ...options }),
    ]
    members[0].start()
    await step('pg1 leads', () => isPrimary(members[0]))
    if (isLong) {
      members[1].start()
      await step('pg2 follows', () => isStandby(members[1]))
    }
    const made = await sql([members[0].port], 'create table witness (row int primary key)')
    expect(made).toMatchObject({ isOk: true })
    rows = new RowWitness(members)
    split = new SplitBrainWitness(members)
    for (const witness of [rows, split]) witness.start()
  }, 2 * ROUND_MAX_MS)

  afterAll(async () => {
    for (const witness of [rows, split]) await witness?.stop()
    for (const member of members ?? []) await member.kill()
    await cluster?.destroy()
    if (directory !== '') rmSync(directory, { recursive: true, force: true, maxRetries: 20 })
  }, 60_000)

  afterEach(({ task }) => {
    if (task.result?.state !== 'fail') return
    console.error(cluster.logs())
    for (const member of members) console.error(`--- ${member.name}\n${member.log()}`)
  })

  test(
    'our leader is killed: the primary keeps its key',
    async () => {
      const leader = await cluster.leader()
      await leader.kill()
      await moreRows()
      expect(await isPrimary(members[0])).toBe(true)
      leader.start()
      await cluster.healthy()
    },
    ROUND_MAX_MS,
  )

  if (!isLong) return reportOmitted(['no row is lost when members and the primary are killed'])
  test(
    `a follower and the leader of etcd and the primary are killed ${KILLS} times, and no row is lost`,
    async () => {
      let [primary, standby] = members
      for (let at = 0; at < KILLS; at++) {
        const leader = await cluster.leader()
        const follower = cluster.members.find((member) => member !== leader)
        for (const member of [follower, leader]) {
          await member?.kill()
          await moreRows()
          expect(await isPrimary(primary)).toBe(true)
          member?.start()
          await cluster.healthy()
        }
        await step(`${standby.name} follows`, () => isStandby(standby))
        await primary.kill()
        await step(`${standby.name} takes over`, () => isPrimary(standby))
        expect(await cluster.ctl(['get', `/service/${SCOPE}/leader`, '--print-value-only'])).toBe(
          standby.name,
        )
        await moreRows()
        const killed = primary
        killed.start()
        await step(`${killed.name} comes back`, () => isStandby(killed))
        ;[primary, standby] = [standby, primary]
      }
      for (const witness of [rows, split]) await witness.stop()
      expect(split.looks).toBeGreaterThan(10)
      expect(split.found).toEqual([])
      const { stdout } = await sql([primary.port], 'select row from witness')
      const kept = new Set(stdout.split('\n'))
      expect(rows.acknowledged.filter((row) => !kept.has(String(row)))).toEqual([])
    },
    KILLS * ROUND_MAX_MS,
  )
})
