// Goal: an export warns of acknowledged writes that etcd's --force-new-cluster would discard, and
// the steps of its warning keep them. Method: kill all members after a put, and follow the steps.
import { spawnSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { onlyLong } from '../support/long-run.js'
import { type MemberKind, MemberProcess, ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

type Case = readonly [version: string, form: 'flags' | 'a file', kind: MemberKind]

describeWith(
  ['daemon', 'etcd', 'etcdctl', 'etcd-3.5', 'etcd-3.6', 'etcd-3.7'],
  'a survivor',
  () => {
    let cluster: Cluster
    afterEach(() => cluster?.destroy())
    logsOnFailure(() => cluster)

    test.each<Case>([
      ['3.4', 'flags', 'etcd'],
      ...onlyLong<Case>(
        ['3.5', 'a file', 'etcd-3.5'],
        ['3.6', 'flags', 'etcd-3.6'],
        ['3.7', 'a file', 'etcd-3.7'],
      ),
    ])('keeps its last write in an export for %s, configured by %s', async (version, form, kind) => {
      // Without a flush, nothing records that the last entry is committed.
      const flags = ['--backend-batch-interval=1h']
      cluster = await Cluster.start({ name: 'survivor', kinds: ['ours', 'ours', 'ours'], flags })
      const survivor = await cluster.leader()
      await cluster.ctl(['put', 'last', 'acknowledged'], { at: survivor })
      await Promise.all(cluster.members.map((member) => member.kill()))

      const directory = join(cluster.directory, 'exported')
      const etcd = new MemberProcess({ ...survivor.options, kind, directory })
      cluster.members.push(etcd)
      const runExport = (): string => {
        const words = ['export', survivor.dataDir, '--to', etcd.dataDir, '--etcd-version', version]
        const run = spawnSync(process.execPath, [join(ROOT, 'bin/etcdutl'), ...words])
        expect(run.status, String(run.stderr)).toBe(0)
        return String(run.stderr)
      }
      const readFromEtcd = async (etcdFlags: readonly string[]): Promise<string> => {
        etcd.start(etcdFlags)
        await cluster.healthy()
        const value = await cluster.ctl(['get', 'last', '--print-value-only'])
        await etcd.kill()
        return value
      }

      const steps = runExport()
        .replaceAll('\n     ', ' ')
        .match(/(?<=^ {2}\d\. ).*/gm)
      expect(steps).toEqual([
        `Delete ${etcd.dataDir}.`,
        `Start this server on ${survivor.dataDir} with the flags of this member and ` +
          '--force-new-cluster (with --config-file: force-new-cluster: true).',
        'Once it is healthy, stop it with SIGTERM, and remove that setting.',
        'Repeat this export, and start etcd on it.',
      ])
      expect(await readFromEtcd(['--force-new-cluster'])).toBe('')

      rmSync(etcd.dataDir, { recursive: true })
      if (form === 'a file') {
        const file = join(cluster.directory, 'etcd.yml')
        const words = survivor.commandLine().join(' ')
        const keys = [...words.matchAll(/--([\w-]+)[ =](\S+)/g)].map((m) => `${m[1]}: ${m[2]}\n`)
        writeFileSync(file, `${keys.join('')}force-new-cluster: true\n`)
        survivor.start(['--config-file', file])
      } else survivor.start([...cluster.joinFlags(), '--force-new-cluster'])
      await cluster.healthy()
      await survivor.stop()
      expect(runExport()).toBe('')
      expect(await readFromEtcd(cluster.joinFlags())).toBe('acknowledged')
    })
  },
)
