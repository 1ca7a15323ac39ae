// Goal: after a loss of quorum, the newest surviving directory starts a new cluster with every
// acknowledged write. Method: three real members of each kind; one lags, one loses its disk, and
// our member starts on the output of `etcdutl rescue`.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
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

for (const [kind, needs] of sampled(kinds)) {
  describeWith(['daemon', 'etcdctl', ...needs], `the rescue of a cluster of ${kind}`, () => {
    let cluster: Cluster
    beforeAll(async () => {
      cluster = await Cluster.start({ name: 'rescue', kinds: [kind, kind, kind] })
    })
    afterAll(() => cluster?.destroy())

    test('picks the member that has the last write, and starts a new cluster from it', async () => {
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
      const directory = join(cluster.directory, 'again')
      const made = rescue(
        ...[
          behind.dataDir,
          newest.dataDir,
          '--data-dir',
          join(directory, 'data'),
          '--name',
          'again',
        ],
        ...['--initial-advertise-peer-urls', urls.peerUrl],
      )
      expect([made.status, made.stdout]).toEqual([
        0,
        expect.stringContaining('begins a new cluster'),
      ])
      const again = new MemberProcess({
        kind: 'ours',
        name: 'again',
        directory,
        ...urls,
        flags: [],
      })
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
