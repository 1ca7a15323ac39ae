// Goal: the remedy of each finding of `etcdctl doctor` works on real clusters, also on etcd. Method: cause the problem, paste
// the suggested commands or restart with the suggested flags, and run `doctor` again. Most cases need INTEROP_LONG=true.

import { execFileSync } from 'node:child_process'
import { readdirSync, renameSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { SimpleClient } from '../../../../src/client/simple-client.js'
import type { Finding } from '../../../../src/diagnosis/finding.js'
import { Operator } from '../../../cmd/etcdctl/pasted-command.js'
import { describeFullRun } from '../../../support/omitted.js'
import { Cluster } from '../support/cluster.js'
import { damageStore } from '../support/damage-store.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { IS_LONG } from '../support/long-run.js'
import { type MemberKind, type MemberProcess, ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const THREE = ['ours', 'ours', 'ours'] as const

describeWith(['daemon', 'etcd', 'etcdctl', 'etcd-3.6', 'etcd-3.7'], 'remedies of doctor', () => {
  let cluster: Cluster
  let operator: Operator
  afterEach(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  /** Starts a cluster. The operator knows only its first member. */
  async function start(kinds: readonly MemberKind[], flags: readonly string[] = []) {
    cluster = await Cluster.start({ name: 'remedies', kinds, flags })
    const members = [...cluster.members] as [MemberProcess, MemberProcess, MemberProcess]
    operator = new Operator(['--endpoints', members[0].clientUrl])
    return members
  }

  const found = (pattern: RegExp) =>
    until(`${pattern} is found`, () => operator.finding(pattern), 60_000)
  const gone = (pattern: RegExp) =>
    until(`${pattern} is gone`, async () => (await operator.finding(pattern)) === undefined, 60_000)

  /** Retries, because a cluster rejects membership changes for some seconds after a member connects. */
  async function fix(pattern: RegExp): Promise<Finding> {
    const finding = await found(pattern)
    expect(finding.commands).not.toEqual([])
    for (const command of finding.commands ?? [])
      await until(command, () => operator.paste(command))
    await gone(pattern)
    return finding
  }

  async function restart(member: MemberProcess, flags: readonly string[] = []): Promise<void> {
    await member.stop()
    member.start([...cluster.joinFlags(), ...flags])
    await cluster.healthy()
  }

  /** The flags with their values that a remedy names. */
  const flagsIn = ({ remedy }: Finding): readonly string[] =>
    (remedy.match(/--(heartbeat|election|quota)[a-z-]+ \d+/g) ?? []).flatMap((flag) =>
      flag.split(' '),
    )

  async function overwrite(count: number, value: string): Promise<void> {
    for (let done = 0; done < count; done += 1) await operator.ctl('put', 'k', value)
  }

  test('etcd: NOSPACE from old revisions, no --join, and no tenant limits', async () => {
    const [etcd] = await start(['etcd-3.7'], ['--quota-backend-bytes', '4000000'])
    await until('the alarm', async () => {
      await overwrite(1, 'x'.repeat(200_000))
      return (await operator.ctl('alarm', 'list')).stdout.includes('NOSPACE')
    })
    await fix(/NOSPACE/)
    expect((await operator.ctl('put', 'k', 'v')).code).toBe(0)
    const { stdout } = await operator.ctl('doctor')
    expect(stdout).not.toMatch(/--join|--backup-dir/)
    expect(stdout).toContain(`Backups of ${etcd.name}: etcd does not report them.`)
    expect(await operator.ctl('tenant', 'add', 'team', '--prefix', '/team/')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining(`requests to ${etcd.name} are not limited`),
    })
  })

  describeFullRun(IS_LONG, () => {
    test('a member that has lost its data replaces itself', async () => {
      const [, , lost] = await start(THREE)
      await lost.kill()
      lost.wipe()
      await found(/if one more fails/)
      const { remedy } = await found(/It is unreachable/)
      lost.start(/--initial-cluster-state=existing --join [^\s;]+/.exec(remedy)?.[0].split(' '))
      await gone(/voters|learner|never started|unreachable/)
    })

    test('the quorum returns with a member', async () => {
      const [, ...others] = await start(THREE)
      await Promise.all(others.map((member) => member.kill()))
      await found(/There is no quorum/)
      others[0].start()
      await gone(/There is no quorum/)
    })

    test('a learner is promoted, and the fourth voter is removed', async () => {
      await start(THREE)
      await cluster.add('ours', { isLearner: true })
      await fix(/can be promoted/)
      await fix(/4 voters tolerate no more/)
    })

    test('a learner is examined with authentication enabled, although it rejects logins', async () => {
      const [voter] = await start(['ours'])
      await cluster.add('ours', { isLearner: true })
      await operator.ctl('user', 'add', 'root:secret')
      await operator.ctl('user', 'grant-role', 'root', 'root')
      await operator.ctl('auth', 'enable')
      operator = new Operator(['--endpoints', voter.clientUrl], { ETCDCTL_USER: 'root:secret' })
      await fix(/can be promoted/)
    })

    test('a corrupt member gets a new backend', async () => {
      const [first, corrupt] = await start(THREE, ['--experimental-corrupt-check-time', '1s'])
      await cluster.ctl(['put', 'k', 'the-sound-value'])
      await cluster.moveLeader(first)
      await corrupt.stop()
      await damageStore(corrupt, { from: 'the-sound-value', to: 'the-other-value' })
      corrupt.start()
      const { about, remedy, commands: [compare = ''] = [] } = await found(/CORRUPT/)
      expect([about, remedy]).toEqual([corrupt.name, expect.stringContaining('member/leveldb')])
      await corrupt.stop()
      renameSync(join(corrupt.dataDir, 'member/leveldb'), join(cluster.directory, 'inconsistent'))
      corrupt.start()
      await until('equal hashes', async () => {
        const lines = (await operator.paste(compare)).trim().split('\n')
        return new Set(lines.map((line) => line.split(', ')[1])).size === 1
      })
      await operator.ctl('alarm', 'disarm')
      await gone(/CORRUPT/)
      await until('a write', async () => (await operator.ctl('put', 'k', 'v')).code === 0)
    })

    test('a member that was left out of a restore is removed', async () => {
      const [first, second, stale] = await start(THREE)
      const backup = join(cluster.directory, 'backup.db')
      await cluster.ctl(['put', 'k', 'saved'], { at: first })
      await operator.ctl('snapshot', 'save', backup)
      await Promise.all(cluster.members.map((member) => member.kill()))
      for (const member of [first, second]) {
        member.wipe()
        execFileSync(
          join(ROOT, 'bin/etcdutl'),
          [
            ...['snapshot', 'restore', backup, '--name', member.name, '--data-dir', member.dataDir],
            ...[
              '--initial-cluster',
              cluster.initialCluster(),
              '--initial-cluster-token',
              'remedies',
            ],
            ...['--initial-advertise-peer-urls', member.options.peerUrl, '--bump-revision=0'],
          ],
          { stdio: 'ignore' },
        )
      }
      for (const member of cluster.members) member.start()
      await until('a leader', async () => (await operator.ctl('put', 'k', 'v')).code === 0)
      await found(/history mismatch/)
      await stale.kill()
      expect((await fix(/history mismatch/)).what).toContain(stale.options.peerUrl)
    })

    test('old members that return after a rescue are a split brain until they are stopped', async () => {
      const [rescued, ...old] = await start(THREE)
      await Promise.all(cluster.members.map((member) => member.kill()))
      const dataDir = join(cluster.directory, 'rescued')
      execFileSync(join(ROOT, 'bin/etcdutl'), ['rescue', rescued.dataDir, '--data-dir', dataDir])
      rescued.wipe()
      renameSync(dataDir, rescued.dataDir)
      for (const member of cluster.members) member.start()
      operator = new Operator(['--endpoints', `${rescued.clientUrl},${old[0].clientUrl}`])
      await found(/Split brain/)
      await Promise.all(old.map((member) => member.kill()))
      await gone(/Split brain/)
    })

    test('different timeouts and quotas are aligned', async () => {
      const [, , odd] = await start(THREE)
      await restart(odd, ['--election-timeout', '2000', '--quota-backend-bytes', '3000000000'])
      const flags = [await found(/different timeouts/), await found(/different quotas/)].flatMap(
        flagsIn,
      )
      for (const member of cluster.members) await restart(member, flags)
      await gone(/different (timeouts|quotas)/)
    })

    test('live keys that fill the quota get a larger one', async () => {
      const [member] = await start(['ours'], ['--quota-backend-bytes', '4000000'])
      for (let at = 0; at < 7; at += 1) await operator.ctl('put', `/big/${at}`, 'x'.repeat(500_000))
      await restart(member, flagsIn(await found(/Live keys take/)))
      await gone(/quota/)
    })

    test('a downgrade is cancelled, and members of etcd do not enforce tenants', async () => {
      const [, etcd] = await start(['ours', 'etcd-3.7', 'ours'])
      await operator.ctl('tenant', 'add', 'team', '--prefix', '/team/', '--max-keys', '1')
      expect((await found(/not enforced/)).about).toBe(etcd.name)
      await until(
        'enabled',
        async () => (await operator.ctl('downgrade', 'enable', '3.6')).code === 0,
      )
      await fix(/downgrade to/)
    })

    test('an old release is replaced', async () => {
      const [, , old] = await start(['ours', 'ours', 'etcd-3.6'])
      await found(/different releases/)
      await cluster.remove(old)
      await cluster.add('ours')
      await gone(/different releases/)
    })

    test('frequent elections lead to top', async () => {
      const [first, second] = await start(THREE)
      for (const member of [first, second, first, second, first, second, first])
        await cluster.moveLeader(member)
      const { commands: [top = ''] = [] } = await found(/leader changes often/)
      expect(await operator.paste(top)).toContain('P99 FSYNC')
    })

    test('a slow disk is replaced', async () => {
      const [member] = await start(['ours'])
      await member.stop()
      member.start(undefined, { GOFAIL_FAILPOINTS: 'walBeforeSync=sleep(20)' })
      await cluster.healthy()
      await overwrite(110, 'v')
      await found(/Slow disk/)
      await member.stop()
      const walDir = join(cluster.directory, 'fast')
      renameSync(join(member.dataDir, 'member/wal'), walDir)
      member.start([...cluster.joinFlags(), '--wal-dir', walDir])
      await gone(/Slow disk/)
    })

    test('backups are enabled, and a restore is tested', async () => {
      const [member] = await start(['ours'])
      await found(/No member has made an automatic backup/)
      await restart(member, ['--backup-dir', 'my backups', '--backup-interval', '5s'])
      const { commands: [restore = ''] = [] } = await found(/No backup has ever been restored/)
      const env = { ...process.env, PATH: `${join(ROOT, 'bin')}:${process.env.PATH}` }
      execFileSync('sh', ['-c', restore], { cwd: member.options.directory, env, stdio: 'ignore' })
      await gone(/backup/)
    })

    /** Puts one key `count` times, with `inFlight` requests at a time. */
    async function load(member: MemberProcess, count: number, inFlight: number, value: string) {
      const client = new SimpleClient({ endpoints: [member.clientUrl], timeoutMs: 60_000 })
      const writer = async (): Promise<void> => {
        for (let done = 0; done < count / inFlight; done += 1) await client.put('k', value)
      }
      await Promise.all(Array.from({ length: inFlight }, writer)).finally(() => client.close())
    }

    test('a million old revisions are compacted', { timeout: 600_000 }, async () => {
      const [member] = await start(['ours'])
      await load(member, 1_000_000, 500, '')
      await fix(/old revisions and keeps growing/)
    })

    test('a member gets more file descriptors', async () => {
      const [member] = await start(['ours'])
      const setLimit = (limit: number) =>
        execFileSync('prlimit', ['--pid', String(member.pid), `--nofile=${limit}:`])
      const sockets = Array.from({ length: 100 }, () =>
        connect(Number(new URL(member.clientUrl).port), '127.0.0.1').on('error', () => undefined),
      )
      const used = () => readdirSync(`/proc/${member.pid}/fd`).length
      await until('the connections are accepted', () => used() > 110)
      setLimit(Math.ceil(used() / 0.85))
      await found(/file descriptors/)
      setLimit(1024)
      await gone(/file descriptors/)
      for (const socket of sockets) socket.destroy()
    })

    test('a wrong advertised client URL is corrected', async () => {
      const [, , member] = await start(THREE)
      await restart(member, ['--advertise-client-urls', 'http://127.0.0.1:1'])
      await found(/The other members reach it/)
      await restart(member)
      await gone(/unreachable/)
    })

    test("a tenant's write rate is raised", async () => {
      await start(['ours'])
      await operator.ctl('tenant', 'add', 'team', '--prefix', '/team/', '--writes-per-second', '1')
      await until('a rejection', async () => (await operator.ctl('put', '/team/k', 'v')).code !== 0)
      await fix(/limited to 1 write per/)
    })
  })
})
