// Goal: an operator can return to etcd. Method: move a member from etcd 3.5 to ours and back to 3.5
// and 3.4, and compare keys at old revisions, hashes, leases, members and v2 keys.
// rolling-replacement.test.ts covers clusters.

import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, expect, test } from 'vitest'
import { flagsRejectedBy } from '../../../../src/cmd/etcdutl/datadir/etcd-flags.js'
import { flagTable } from '../../../../src/config/flags/flag-table.js'
import { sampled } from '../../../support/sampled.js'
import { temporaryDirectory } from '../support/cluster.js'
import { mustEtcdctl } from '../support/etcdctl.js'
import { ETCDCTL_35, type MemberKind, MemberProcess, ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { untilReady } from '../support/until.js'

const OURS = join(ROOT, 'bin/etcdutl')

describeWith(['daemon', 'etcd', 'etcd-3.5', 'etcdctl-3.5'], 'etcdutl export', () => {
  const directory = temporaryDirectory('export')
  const members: MemberProcess[] = []
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail')
      for (const member of members) console.error(`--- ${member.name}\n${member.log(3000)}`)
    await Promise.all(members.splice(0).map((member) => member.kill()))
  })
  afterAll(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))

  async function start(
    kind: MemberKind,
    own: string,
    at: { readonly clientUrl: string; readonly peerUrl: string },
  ): Promise<MemberProcess> {
    const v2 = kind === 'ours' ? [] : ['--enable-v2']
    const flags = ['--initial-cluster', `n=${at.peerUrl}`, '--snapshot-count', '25', ...v2]
    const member = new MemberProcess({
      kind,
      name: 'n',
      directory: join(directory, own),
      ...at,
      flags,
    })
    members.push(member)
    member.start()
    await untilReady(`${kind} serves`, async () => (await fetch(`${at.clientUrl}/health`)).ok)
    return member
  }
  const ctl = ({ clientUrl }: MemberProcess, ...args: readonly string[]): Promise<string> =>
    mustEtcdctl({ program: ETCDCTL_35, endpoints: [clientUrl], args })

  async function write(member: MemberProcess, from: number): Promise<void> {
    for (let at = from; at < from + 20; at += 1) await ctl(member, 'put', `k${at}`, `value ${at}`)
    await ctl(member, 'del', `k${from + 3}`)
    const granted = await ctl(member, 'lease', 'grant', '10000')
    await ctl(member, 'put', 'leased', `${from}`, '--lease', granted.split(' ')[1] ?? '')
    await ctl(member, 'user', 'add', `user${from}`, '--no-password')
    await ctl(member, 'role', 'add', `role${from}`)
    await ctl(member, 'user', 'grant-role', `user${from}`, `role${from}`)
    const body = new URLSearchParams({ value: `v2 ${from}` })
    await fetch(`${member.clientUrl}/v2/keys/old/${from}`, { method: 'PUT', body })
  }

  /** Everything that must be equal with both programs, which excludes remaining lease TTLs. */
  async function everything(member: MemberProcess): Promise<readonly string[]> {
    const v2 = await fetch(`${member.clientUrl}/v2/keys/old?recursive=true&sorted=true`)
    return [
      (await ctl(member, 'endpoint', 'hashkv')).split(', ')[1] ?? '',
      await ctl(member, 'get', '', '--prefix', '-w', 'fields').then((text) =>
        text.replace(/^"RaftTerm".*$/m, ''),
      ),
      await ctl(member, 'get', 'k1', '--rev', '10'),
      await ctl(member, 'member', 'list'),
      await ctl(member, 'user', 'list'),
      await ctl(member, 'user', 'get', 'user0'),
      ...(await ctl(member, 'lease', 'list')).split('\n').sort(),
      await v2.text(),
    ]
  }

  test.each(
    sampled([
      ['3.5', 'etcd-3.5'],
      ['3.4', 'etcd'],
    ]),
  )('keeps all data from etcd 3.5 to ours and back to %s', async (version, kind) => {
    const at = {
      clientUrl: `http://127.0.0.1:${await freePort()}`,
      peerUrl: `http://127.0.0.1:${await freePort()}`,
    }
    const before = await start('etcd-3.5', version, at)
    await write(before, 0)
    await ctl(before, 'compact', '8')
    await before.stop()
    const ours = await start('ours', version, at)
    await write(ours, 100)
    const expected = await everything(ours)
    await ours.stop()
    const back = join(directory, `back-${version}`)
    const words = ['export', join(directory, version, 'data'), '--to', join(back, 'data')]
    const run = spawnSync(process.execPath, [OURS, ...words, '--etcd-version', version], {
      encoding: 'utf8',
    })
    expect(run.stderr).toBe('')
    expect(run.stdout).toContain(`to ${back}`)
    const after = await start(kind, `back-${version}`, at)
    expect(await everything(after)).toEqual(expected)
    await write(after, 200)
    await after.stop()
  })
})

describeWith(['etcd-3.5', 'etcd-3.7'], 'the flags that an export says to remove', () => {
  test.each(['3.5', '3.7'] as const)('are those that etcd %s rejects', (version) => {
    // The last flag keeps etcd from starting.
    const isRejected = (flag: string) =>
      spawnSync(`etcd-${version}`, [`${flag}=1`, '--unknown']).stderr.includes(
        `not defined: ${flag.slice(1)}\n`,
      )
    const flags = flagTable.map(({ name }) => `--${name}`).sort()
    expect(flagsRejectedBy(version)).toEqual(flags.filter(isRejected))
  })
})
