// Goal: the members of a busy cluster can be replaced by ours and back, one at a time, without
// disruption. Method: each of three etcd members is stopped and ours starts on its directory; later
// it returns through an export. A client writes throughout, and hashes are compared at every step.
import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { API_VERSION } from '../../../../src/base/version.js'
import { sampled } from '../../../support/sampled.js'
import { temporaryDirectory } from '../support/cluster.js'
import { mustEtcdctl } from '../support/etcdctl.js'
import { onlyLong } from '../support/long-run.js'
import { type MemberKind, MemberProcess, ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { LightWriter } from '../support/scenarios/light-writer.js'
import { until, untilReady } from '../support/until.js'

/** The versions to which our cluster can be downgraded, in order. */
const STEPS_DOWN = ['3.6', '3.5', '3.4']

interface Place {
  readonly name: string
  readonly clientUrl: string
  readonly peerUrl: string
}

describeWith(
  ['daemon', 'etcd', 'etcdctl', 'etcd-3.5', 'etcd-3.6', 'etcd-3.7'],
  'rolling replacement under load',
  () => {
    let directory: string
    const members: MemberProcess[] = []
    let writer: LightWriter | undefined
    beforeEach(() => {
      directory = temporaryDirectory('rolling')
    })
    afterEach(async ({ task }) => {
      if (task.result?.state === 'fail')
        for (const member of members)
          console.error(`--- ${member.options.kind} ${member.name}\n${member.log(3000)}`)
      await writer?.stop()
      await Promise.all(members.splice(0).map((member) => member.kill()))
      rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
    })

    const ctl = (on: readonly MemberProcess[], ...args: readonly string[]): Promise<string> =>
      mustEtcdctl({ endpoints: on.map(({ clientUrl }) => clientUrl), args })

    async function expectEqual(running: readonly MemberProcess[]): Promise<void> {
      await until('all have the same hash', async () => {
        const status = JSON.parse(
          await ctl(running.slice(0, 1), 'endpoint', 'status', '-w', 'json'),
        )
        const revision = String(status[0].Status.header.revision)
        const lines = await ctl(running, 'endpoint', 'hashkv', '--rev', revision)
        return new Set(lines.split('\n').map((line) => line.split(', ')[1])).size === 1
      })
    }

    const isAt = (version: string, { clientUrl }: Place): Promise<boolean> =>
      until(`the cluster's version is ${version}`, async () => {
        const shown = await (await fetch(`${clientUrl}/version`)).json()
        return (shown as { etcdcluster: string }).etcdcluster === `${version}.0`
      })

    test.each<readonly [from: MemberKind, version: string, back: MemberKind, to: string]>([
      ...sampled([
        ['etcd', '3.4', 'etcd', '3.4'],
        ['etcd-3.7', '3.7', 'etcd-3.7', '3.7'],
      ]),
      ...onlyLong<[MemberKind, string, MemberKind, string]>(
        ['etcd-3.5', '3.5', 'etcd-3.7', '3.7'],
        ['etcd-3.6', '3.6', 'etcd-3.7', '3.7'],
        ['etcd-3.5', '3.5', 'etcd-3.5', '3.5'],
      ),
    ])('from %s (%s) to ours, and then to %s (%s), loses no write', async (kind, version, back, to) => {
      const places: readonly Place[] = await Promise.all(
        [1, 2, 3].map(async (id) => ({
          name: `n${id}`,
          clientUrl: `http://127.0.0.1:${await freePort()}`,
          peerUrl: `http://127.0.0.1:${await freePort()}`,
        })),
      )
      const initial = places.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
      const flags = ['--initial-cluster', initial, '--snapshot-count', '50']
      const run = (of: MemberKind, at: Place, own: string): MemberProcess => {
        const member = new MemberProcess({
          kind: of,
          ...at,
          directory: join(directory, own),
          flags,
        })
        members.push(member)
        member.start()
        return member
      }
      const serves = ({ clientUrl }: MemberProcess): Promise<boolean> =>
        untilReady('a member serves', async () => (await fetch(`${clientUrl}/health`)).ok, 30_000)

      const running = places.map((at) => run(kind, at, `${kind}-${at.name}`))
      await Promise.all(running.map(serves))
      for (const at of places) await isAt(version, at)
      const client = new LightWriter(places.map(({ clientUrl }) => clientUrl))
      writer = client
      client.start()

      async function replace(turn: number, start: (at: Place) => MemberProcess): Promise<void> {
        const at = places[turn]
        if (at === undefined) throw new Error('three members run')
        await running[turn]?.stop()
        const before = client.acknowledgedCount
        await until('writes continue without it', () => client.acknowledgedCount > before + 60)
        const next = start(at)
        running[turn] = next
        await serves(next)
        await expectEqual(running)
      }
      for (const turn of places.keys())
        await replace(turn, (at) => run('ours', at, `${kind}-${at.name}`))
      // The cluster version has risen to ours meanwhile, so older members would not start.
      for (const at of places) await isAt(API_VERSION, at)
      for (const step of STEPS_DOWN.slice(0, STEPS_DOWN.indexOf(to) + 1)) {
        const args = ['downgrade', 'enable', step]
        const endpoints = places.map(({ clientUrl }) => clientUrl)
        await mustEtcdctl({ program: join(ROOT, 'bin/etcdctl'), endpoints, args })
        for (const at of places) await isAt(step, at)
      }
      for (const turn of places.keys())
        await replace(turn, (at) => {
          const own = `${kind}-${at.name}`
          const words = [
            'export',
            join(directory, own, 'data'),
            '--to',
            join(directory, own, 'back/data'),
          ]
          const utl = [join(ROOT, 'bin/etcdutl'), ...words, '--etcd-version', to]
          const exported = spawnSync(process.execPath, utl, { encoding: 'utf8' })
          expect(exported.status, exported.stderr).toBe(0)
          return run(back, at, `${own}/back`)
        })
      await client.stop()
      for (const { clientUrl } of places) expect(await client.lostAt(clientUrl)).toEqual([])
    })
  },
)
