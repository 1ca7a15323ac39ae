// Goal: with the quorum gone, the newest directory that is left begins a new cluster with all that was acknowledged. Method: three
// real members of each kind; one is behind, one loses its disk, and a member of ours starts on what `etcdutl rescue` makes.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { mustEtcdctl } from '../support/etcdctl.js'
import { type MemberKind, MemberProcess, ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith, type Requirement } from '../support/requirements.js'
import { until } from '../support/until.js'

const kinds: readonly (readonly [MemberKind, readonly Requirement[]])[] = [
  ['ours', []],
  ['etcd-3.7', ['etcd-3.7']],
]

for (const [kind, needs] of kinds) {
  describeWith(['daemon', 'etcdctl', ...needs], `the rescue of a cluster of ${kind}`, () => {
    let cluster: Cluster
    beforeAll(async () => {
      cluster = await Cluster.start({ name: 'rescue', kinds: [kind, kind, kind] })
    })
    afterAll(() => cluster?.destroy())

    test('the member that was there for the last write goes on', async () => {
      const [newest, lost, behind] = cluster.members
      if (newest === undefined || lost === undefined || behind === undefined)
        throw new Error('three')
      await cluster.ctl(['put', 'a', '1'])
      await behind.kill()
      await until('a leader', () => cluster.ctl(['put', 'b', '2']))
      await Promise.all([newest.kill(), lost.kill()])
      lost.wipe()
      const rescue = (...words: readonly string[]) =>
        spawnSync(join(ROOT, 'bin/etcdutl'), ['rescue', ...words], { encoding: 'utf8' })
      const seen = rescue(behind.dataDir, newest.dataDir, lost.dataDir)
      expect(seen.stderr).not.toContain('Error')
      expect(seen.stdout).toContain(`The newest is ${newest.dataDir}.`)
      expect(seen.stdout).toMatch(new RegExp(`${behind.dataDir}: .*\\n.* loses .*: put b`))
      const url = async (): Promise<string> => `http://127.0.0.1:${await freePort()}`
      const urls = { clientUrl: await url(), peerUrl: await url() }
      const folder = join(cluster.folder, 'again')
      const made = rescue(
        ...[behind.dataDir, newest.dataDir, '--data-dir', join(folder, 'data'), '--name', 'again'],
        ...['--initial-advertise-peer-urls', urls.peerUrl],
      )
      expect([made.status, made.stdout]).toEqual([
        0,
        expect.stringContaining('begins a new cluster'),
      ])
      const again = new MemberProcess({ kind: 'ours', name: 'again', folder, ...urls, flags: [] })
      cluster.members.push(again)
      again.start()
      const endpoints = [urls.clientUrl]
      const get = () =>
        mustEtcdctl({ endpoints, args: ['get', '', '--prefix', '--print-value-only'] })
      expect(await until('its keys', get, 60_000)).toBe('1\n2')
      await mustEtcdctl({ endpoints, args: ['put', 'c', '3'] })
    })
  })
}
