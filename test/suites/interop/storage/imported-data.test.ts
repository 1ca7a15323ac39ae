// Goal: data from etcd 3.5 to 3.7 is imported, and etcd's tools see no difference. Method: a real
// etcd (built by test/suites/external/etcd.sh) writes a data directory with snapshots, leases, deletions
// and a compaction, and a backup that its etcdutl restores. Our member starts on both, and etcdctl
// runs the same commands against either program.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
import { V3Client } from '../support/clients/v3-client.js'
import { mustEtcdctl } from '../support/etcdctl.js'
import { freePlace, loneMembers, type Place } from '../support/lone-members.js'
import { onlyLong } from '../support/long-run.js'
import { type MemberProcess, onPath } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { until, untilReady } from '../support/until.js'

const KEYS = 60

type Version = '3.5' | '3.6' | '3.7'
const VERSIONS: readonly Version[] = [...sampled(['3.5', '3.7']), ...onlyLong('3.6' as const)]

for (const version of VERSIONS)
  describeWith(
    ['daemon', 'etcdctl', `etcd-${version}`, `etcdctl-${version}`, `etcdutl-${version}`],
    `etcd ${version}`,
    () => compare(version),
  )

function compare(version: Version): void {
  const theirKind = `etcd-${version}` as const
  const etcdctl = onPath(`etcdctl-${version}`)
  const etcdutl = onPath(`etcdutl-${version}`)
  const { directory, start } = loneMembers(theirKind, ['--snapshot-count', '20'])
  const ctl = (member: MemberProcess, ...args: readonly string[]): Promise<string> =>
    mustEtcdctl({ program: etcdctl, endpoints: [member.clientUrl], args })

  /** Keys with and without leases, deletions and a compaction; the lease's id. */
  async function fill(member: MemberProcess): Promise<string> {
    const client = new V3Client(member.clientUrl)
    for (let at = 0; at < KEYS; at += 1) await client.put(`k${at}`, `value ${at}`)
    client.close()
    const granted = await ctl(member, 'lease', 'grant', '1000')
    const lease = /lease (\w+) granted/.exec(granted)?.[1] ?? ''
    await ctl(member, 'put', 'leased', 'x', '--lease', lease)
    await ctl(member, 'compact', '20')
    await ctl(member, 'del', 'k5')
    await ctl(member, 'put', 'k6', 'again')
    return lease
  }
  const hashOf = async (member: MemberProcess): Promise<string> =>
    (await ctl(member, 'endpoint', 'hashkv')).split(', ')[1] ?? ''

  async function expectAll(member: MemberProcess, lease: string): Promise<void> {
    expect(await ctl(member, 'get', 'k5')).toBe('')
    expect(await ctl(member, 'get', 'k6')).toBe('k6\nagain')
    expect(await ctl(member, 'get', 'k', '--prefix', '--count-only', '-w', 'fields')).toContain(
      `"Count" : ${KEYS - 1}`,
    )
    expect(await ctl(member, 'get', 'k6', '--rev', '30')).toBe('k6\nvalue 6')
    const life = await ctl(member, 'lease', 'timetolive', lease, '--keys')
    expect(life).toContain('attached keys([leased])')
  }

  test('its data directory is imported, and accepts further writes', async () => {
    const at = await freePlace()
    const theirs = await start(theirKind, 'taken', at)
    const lease = await fill(theirs)
    const hash = await hashOf(theirs)
    await theirs.stop()
    const ours = await start('ours', 'taken', at)
    await expectAll(ours, lease)
    expect(await hashOf(ours)).toBe(hash)
    await ctl(ours, 'put', 'after', 'the change')
    await ours.restart()
    await untilReady('it serves again', async () => (await fetch(`${at.clientUrl}/health`)).ok)
    expect(await ctl(ours, 'get', 'after')).toBe('after\nthe change')
    await expectAll(ours, lease)
  })

  /** Restores a backup with etcdutl, for a member at this address. */
  function restore(file: string, own: string, at: Place): void {
    const into = ['--data-dir', join(directory, own, 'data'), '--name', 'n']
    const urls = ['--initial-cluster', `n=${at.peerUrl}`]
    const restored = spawnSync(
      etcdutl,
      ['snapshot', 'restore', file, ...into, ...urls, '--initial-advertise-peer-urls', at.peerUrl],
      { encoding: 'utf8' },
    )
    expect(restored.status, restored.stderr).toBe(0)
  }

  async function lowerClusterVersion(member: MemberProcess): Promise<void> {
    await until('the downgrade starts', () => ctl(member, 'downgrade', 'enable', version))
    await until('the cluster version is lowered', async () => {
      const shown = await (await fetch(`${member.clientUrl}/version`)).json()
      return (shown as { etcdcluster: string }).etcdcluster === `${version}.0`
    })
  }

  test('our member starts on a backup that its etcdutl restored', async () => {
    const theirs = await start(theirKind, 'saved', await freePlace())
    const lease = await fill(theirs)
    const file = join(directory, 'backup.db')
    await ctl(theirs, 'snapshot', 'save', file)
    await theirs.kill()
    const at = await freePlace()
    restore(file, 'restored', at)
    const ours = await start('ours', 'restored', at)
    await expectAll(ours, lease)
    await ctl(ours, 'put', 'after', 'the backup')
    expect(await ctl(ours, 'get', 'after')).toBe('after\nthe backup')
  })

  test('our backup is valid for both etcdctl programs, and restores to members of either kind', async () => {
    const saved = await start('ours', 'backed-up', await freePlace())
    const lease = await fill(saved)
    const hash = await hashOf(saved)
    // etcd 3.6 does not start on a backup of a 3.7 cluster. etcd 3.5 does not check.
    if (version === '3.6') await lowerClusterVersion(saved)
    const files = [join(directory, 'by-3.5.db'), join(directory, 'by-3.4.db')] as const
    await ctl(saved, 'snapshot', 'save', files[0])
    const endpoints = [saved.clientUrl]
    await mustEtcdctl({ endpoints, args: ['snapshot', 'save', files[1]] })
    await saved.kill()
    // The hash is over all buckets; nothing was written between the two.
    const [one, other] = files.map((file) =>
      spawnSync(etcdutl, ['snapshot', 'status', file, '-w', 'json'], { encoding: 'utf8' }),
    )
    expect(one?.stdout, one?.stderr).toMatch(/"revision":\d+/)
    expect(other?.stdout).toBe(one?.stdout)
    for (const kind of [theirKind, 'ours'] as const) {
      const at = await freePlace()
      restore(files[0], `${kind}-restored`, at)
      const restored = await start(kind, `${kind}-restored`, at)
      await expectAll(restored, lease)
      expect(await hashOf(restored)).toBe(hash)
      await ctl(restored, 'put', 'after', 'the backup')
    }
  })
}
