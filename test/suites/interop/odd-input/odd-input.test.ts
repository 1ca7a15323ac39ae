// Goal: no input stops a member or keeps it from starting, and odd input gets etcd's response. Method: send random requests
// with odd strings and extreme numbers to this server and to etcd, kill and restart the member, and restore its snapshot.
// The same strings serve as published attributes and discovery data. ODD_SCRIPTS sets the number of seeds.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { advertiseProblem, parseServerUrls } from '../../../../src/config/urls/server-url.js'
import { ODD_TEXTS, oddUrl, oneIn, utf8 } from '../../../support/odd-input/odd-values.js'
import { testSeed } from '../../../support/test-seed.mjs'
import { createRandom, pick, type Random } from '../../crash/random.js'
import { temporaryDirectory } from '../support/cluster.js'
import type { MemberKind } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { until, untilReady } from '../support/until.js'
import { IsolatedMember } from './isolated-member.js'
import { oddEntries, propose } from './odd-entries.js'
import { ALL_KEYS, sendV2, v2Script, v2StateOf } from './v2-script.js'
import { forEtcd, logIn, membersOf, runStep, stateOf, v3Script } from './v3-script.js'

const SEEDS = Array.from(
  { length: Number(process.env.ODD_SCRIPTS ?? 1) },
  (_, at) => testSeed() + at,
)
const V3_STEPS = 600
const V2_STEPS = 200
const ENTRY_BATCHES = 25
const TIMEOUT_MS = 300_000

function createMember(kind: MemberKind, flags: readonly string[]): IsolatedMember {
  const directory = temporaryDirectory('odd')
  const member = new IsolatedMember(kind, directory, [
    '--bcrypt-cost=4',
    '--unsafe-no-fsync',
    ...flags,
  ])
  onTestFinished(async ({ task }) => {
    await member.kill()
    if (task.result?.state === 'fail') console.error(`--- ${kind}\n${member.process.log(2000)}`)
    rmSync(directory, { recursive: true, force: true })
  })
  return member
}

/** With few entries between snapshots, a restart reads a snapshot file. Otherwise it replays every entry. */
const snapshotFlag = (random: Random): string => `--snapshot-count=${pick(random, [50, 100_000])}`

/** A valid URL that a command line can hold. */
function advertisedUrl(random: Random): string {
  for (;;) {
    const url = Buffer.from(oddUrl(random), 'latin1').toString()
    const parsed = parseServerUrls(url.split(','))
    if (parsed.kind === 'value' && advertiseProblem(parsed.value) === undefined) return url
  }
}

function attributeFlags(random: Random): readonly string[] {
  const name = Buffer.from(pick(random, ODD_TEXTS), 'latin1').toString().replaceAll('\0', '')
  const urls = [advertisedUrl(random), advertisedUrl(random)]
  return [`--name=n${name}`, '--initial-cluster=n=unix://peer:0', `--advertise-client-urls=${urls}`]
}

/** Starts a member that finds these registrations in the discovery service after its own. */
async function discovered(service: IsolatedMember, registrations: readonly string[]) {
  const prefix = '/_etcd/registry/odd'
  await service.call('put', { key: `${prefix}/_config/size`, value: '3' })
  const { kind, directory } = service.process.options
  const endpoint = `--discovery-endpoints=unix://${join('..', service.socket('client', join(directory, '..')))}`
  const member = createMember(kind, ['--discovery-token=odd', endpoint])
  member.process.start()
  const members = { key: `${prefix}/members/`, rangeEnd: `${prefix}/members0` }
  const isRegistered = async () => (await service.call('range', members)).count === '1'
  await untilReady('the member registers', isRegistered)
  for (const [at, value] of registrations.entries())
    await service.call('put', { key: `${members.key}${at}`, value })
  const known = await member.knownMembers(3)
  await member.kill()
  return known
}

describeWith(['etcd-3.7', 'etcd', 'daemon', 'unshare', 'ip'], 'odd input', () => {
  test.each(SEEDS)(
    'v3 requests, attributes and discovery data of seed %i have the same effect as in etcd 3.7',
    async (seed) => {
      const random = createRandom(seed)
      const flags = ['--max-learners=3', snapshotFlag(random)]
      const [ours, etcd] = [createMember('ours', flags), createMember('etcd-3.7', flags)]
      const expectSame = async (ask: (member: IsolatedMember) => Promise<unknown>) => {
        const [own, expected] = await Promise.all([ask(ours), ask(etcd)])
        expect(own).toEqual(expected)
      }
      await expectSame((member) => member.start())

      const registrations = [0, 1].map((at) => {
        const url = oneIn(random, 4) ? oddUrl(random) : utf8(advertisedUrl(random))
        return oneIn(random, 8) ? pick(random, ODD_TEXTS) : `${at}${pick(random, ODD_TEXTS)}=${url}`
      })
      const fillers = ['y=http://127.0.0.3:1', 'z=http://127.0.0.3:2']
      await expectSame((member) => discovered(member, [...registrations, ...fillers]))

      for (const step of v3Script(random, V3_STEPS)) {
        const response = await runStep(ours, step)
        const given = forEtcd(step, response)
        if (given) expect(response, JSON.stringify(step)).toEqual(await runStep(etcd, given))
      }

      const attributes = attributeFlags(random)
      await expectSame(async (member) => {
        await member.kill()
        await member.start(attributes)
        await logIn(member)
        return [await stateOf(member), await membersOf(member)]
      })
      await ours.restore()
      await logIn(ours)
      await expectSame(stateOf)
    },
    TIMEOUT_MS,
  )

  test.each(SEEDS)(
    'v2 requests of seed %i have the same effect as in etcd 3.4',
    async (seed) => {
      const random = createRandom(seed)
      const flags = ['--enable-v2', snapshotFlag(random)]
      const [ours, etcd] = [createMember('ours', flags), createMember('etcd', flags)]
      await Promise.all([ours.start(), etcd.start()])
      const { members } = JSON.parse((await ours.http({ method: 'GET', path: '/v2/members' })).body)
      const { compared, uncompared } = v2Script(random, V2_STEPS, members[0].id)
      for (const request of compared) {
        const [own, expected] = await Promise.all([sendV2(ours, request), sendV2(etcd, request)])
        expect(own, JSON.stringify(request)).toBe(expected)
      }
      for (const request of uncompared)
        expect(await sendV2(ours, request), JSON.stringify(request)).not.toMatch(/^5/)
      // etcd 3.4 cannot list some of these users.
      const [, ...auth] = await v2StateOf(ours)
      await ours.kill()
      await ours.start()
      expect(await v2StateOf(ours)).toEqual([await sendV2(etcd, ALL_KEYS), ...auth])
    },
    TIMEOUT_MS,
  )

  test.each(SEEDS)(
    'unchecked entries of seed %i are applied, replayed and restored',
    async (seed) => {
      const random = createRandom(seed)
      const ours = createMember('ours', ['--max-learners=3', snapshotFlag(random)])
      await ours.start()
      const { header } = await ours.call('memberList')
      const applied = async () => Number((await ours.call('status')).raftAppliedIndex)
      for (const entries of oddEntries(
        random,
        ENTRY_BATCHES,
        BigInt.asUintN(64, BigInt(header.memberId)),
      )) {
        const wanted = (await applied()) + entries.length
        expect(await propose(ours, entries)).toBe(204)
        await until(
          'the entries are applied',
          async () => !ours.process.isRunning || (await applied()) >= wanted,
        )
        expect(ours.process.isRunning).toBe(true)
      }
      // Leases and their keys may expire at any moment, which changes the revision in each header.
      const lasting = async () => {
        const { users, roles, auth, alarms } = await stateOf(ours)
        const withoutHeaders = (name: string, value: unknown) =>
          name === 'header' ? undefined : value
        return JSON.parse(JSON.stringify({ users, roles, auth, alarms }, withoutHeaders))
      }
      const before = await lasting()
      await ours.kill()
      await ours.start()
      expect(await lasting()).toEqual(before)
      await ours.restore()
      expect(await lasting()).toEqual(before)
    },
    TIMEOUT_MS,
  )
})
