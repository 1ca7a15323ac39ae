// Goal: an attempt to go back to etcd can be abandoned, repeated and cancelled. Method: one member
// runs etcd, returns to this server and leads. A second member then runs etcd, and must reject an
// empty password, which etcd 3.4 accepts if the cluster version has risen meanwhile.
import { execFileSync } from 'node:child_process'
import { renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { onlyLong } from '../support/long-run.js'
import { type MemberKind, MemberProcess, ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const VERSIONS = ['3.7', '3.6', '3.5', '3.4'] as const
type Version = (typeof VERSIONS)[number]
const SOURCES = ['an export', 'a snapshot of the leader', 'a restored snapshot'] as const
type Source = (typeof SOURCES)[number]
const CASES = VERSIONS.toReversed().flatMap((version) =>
  SOURCES.map((source) => [version, source] as const),
)
/** The strict check would delay each membership change by five seconds. */
const FLAGS = ['--strict-reconfig-check=false', '--bcrypt-cost=4']

const kindOf = (version: Version): MemberKind => (version === '3.4' ? 'etcd' : `etcd-${version}`)

/** No leader may complete the downgrade at a moment that the test does not control. */
function constantFlagsOf(kind: MemberKind): readonly string[] {
  if (kind === 'etcd') return []
  return [`--${kind === 'etcd-3.5' ? 'experimental-' : ''}downgrade-check-time=1h`]
}

let cluster: Cluster

async function post({ clientUrl }: MemberProcess, path: string, body: object = {}) {
  const init = { method: 'POST', body: JSON.stringify(body) }
  return (await (await fetch(`${clientUrl}/v3/${path}`, init)).json()) as Record<string, unknown>
}

const etcdutl = (...words: readonly string[]) =>
  execFileSync(process.execPath, [join(ROOT, 'bin/etcdutl'), ...words], { stdio: 'pipe' })

async function untilAt(version: Version): Promise<void> {
  for (const { clientUrl, name } of cluster.members) {
    await until(`${name} is at ${version}`, async () =>
      (await (await fetch(`${clientUrl}/version`)).text()).includes(`"etcdcluster":"${version}.`),
    )
  }
}

async function follower(): Promise<MemberProcess> {
  const leader = await cluster.leader()
  return cluster.members.find((one) => one !== leader) ?? leader
}

/** Starts another program on the directory of a stopped member. */
function startAs(kind: MemberKind, member: MemberProcess): MemberProcess {
  const next = new MemberProcess({ ...member.options, kind, constantFlags: constantFlagsOf(kind) })
  cluster.members[cluster.members.indexOf(member)] = next
  next.start(cluster.joinFlags())
  return next
}

async function exportFollower(version: Version): Promise<MemberProcess> {
  const member = await follower()
  await member.stop()
  const old = `${member.dataDir}-old`
  renameSync(member.dataDir, old)
  etcdutl('export', old, '--to', member.dataDir, '--etcd-version', version)
  rmSync(old, { recursive: true })
  const etcd = startAs(kindOf(version), member)
  await cluster.healthy()
  return etcd
}

async function returnToOurs(etcd: MemberProcess): Promise<MemberProcess> {
  await etcd.stop()
  const ours = startAs('ours', etcd)
  await cluster.healthy()
  return ours
}

async function lowerTo(version: Version): Promise<void> {
  for (const step of VERSIONS.slice(1, VERSIONS.indexOf(version) + 1)) {
    await post(await follower(), 'maintenance/downgrade', { action: 'ENABLE', version: step })
    await untilAt(step)
  }
}

/** Restores all members from one snapshot. That ends a downgrade to 3.4, and keeps any other. */
async function restoreAll(version: Version): Promise<void> {
  const file = join(cluster.directory, 'snapshot.db')
  await cluster.ctl(['snapshot', 'save', file], { at: await cluster.leader() })
  for (const member of cluster.members) {
    await member.kill()
    member.wipe()
    etcdutl(
      ...['snapshot', 'restore', file, '--name', member.name, '--data-dir', member.dataDir],
      ...['--initial-cluster', cluster.initialCluster()],
      ...['--initial-advertise-peer-urls', member.options.peerUrl],
    )
  }
  for (const member of cluster.members) member.start()
  await cluster.healthy()
  if (version === '3.4') {
    await untilAt('3.7')
    await lowerTo(version)
  }
  await untilAt(version)
}

async function firstAttempt(version: Version, source: Source): Promise<MemberProcess> {
  if (source === 'a restored snapshot') await restoreAll(version)
  if (source !== 'a snapshot of the leader') return exportFollower(version)
  await cluster.remove(await follower())
  return cluster.add(kindOf(version))
}

describeWith(['daemon', 'etcd', 'etcdctl', 'etcd-3.5', 'etcd-3.6', 'etcd-3.7'], 'etcd', () => {
  afterEach(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  test.each([...CASES.slice(0, 1), ...onlyLong(...CASES.slice(1))])(
    '%s can be tried again after its member from %s has returned to this server',
    { timeout: 400_000 },
    async (version, source) => {
      cluster = await Cluster.start({
        name: 'abandoned',
        kinds: ['ours', 'ours', 'ours'],
        flags: FLAGS,
        adapt: async (plan) => ({ ...plan, constantFlags: constantFlagsOf(plan.kind) }),
      })
      await cluster.ctl(['put', 'kept', 'value'])
      await lowerTo(version)

      const returned = await returnToOurs(await firstAttempt(version, source))
      await cluster.moveLeader(returned)
      const record = version === '3.7' ? {} : { enabled: true, targetVersion: `${version}.0` }
      for (const member of cluster.members)
        expect((await post(member, 'maintenance/status')).downgradeInfo, member.name).toEqual(
          record,
        )

      const etcd = await exportFollower(version)
      for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable'])
        await cluster.ctl(line.split(' '), { at: returned })
      const logIn = async (password: string) =>
        (await post(etcd, 'auth/authenticate', { name: 'root', password })).token
      await until('etcd accepts the password', () => logIn('secret'))
      expect(await logIn('')).toBeUndefined()
      await cluster.ctl(['--user', 'root:secret', 'auth', 'disable'], { at: returned })
      await untilAt(version)

      await post(await returnToOurs(etcd), 'maintenance/downgrade', { action: 'CANCEL' })
      await untilAt('3.7')
      expect(await cluster.ctl(['get', 'kept', '--print-value-only'])).toBe('value')
      expect((await cluster.hashes()).size).toBe(1)
    },
  )
})
