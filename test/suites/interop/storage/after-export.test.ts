// Goal: after going back, the cluster is an ordinary etcd cluster. Method: export three members,
// then add a member, replace one, upgrade etcd and restore a snapshot. After each step, compare
// keys, leases and logins on every member.
import { execFileSync } from 'node:child_process'
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { type MemberKind, MemberProcess, ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const VERSIONS = ['3.4', '3.5', '3.6', '3.7'] as const
type Version = (typeof VERSIONS)[number]
const ROUTES = ['with downtime', 'member by member'] as const
const ROOT_LOGIN = ['--user', 'root:secret']
/** The strict check would delay each membership change by five seconds. */
const FLAGS = ['--strict-reconfig-check=false', '--bcrypt-cost=4']

const kindOf = (version: Version): MemberKind => (version === '3.4' ? 'etcd' : `etcd-${version}`)

let cluster: Cluster

async function post({ clientUrl }: MemberProcess, path: string, body: object) {
  const init = { method: 'POST', body: JSON.stringify(body) }
  return (await fetch(`${clientUrl}/v3/${path}`, init)).text()
}

async function fill(): Promise<void> {
  const lease = (await cluster.ctl(['lease', 'grant', '10000'])).split(' ')[1]
  for (const line of [
    'put kept value',
    'put deleted value',
    'del deleted',
    `put leased value --lease ${lease}`,
    'user add root:secret',
    'user grant-role root root',
    'user add app:first',
  ])
    await cluster.ctl(line.split(' '))
  await cluster.ctl(['user', 'passwd', 'app', '--interactive=false'], { stdin: 'second\n' })
}

async function dataOf(at: MemberProcess): Promise<unknown> {
  const { kvs } = JSON.parse(await cluster.ctl(['get', '', '--prefix', '-w', 'json'], { at }))
  return { kvs, leases: await cluster.ctl(['lease', 'list'], { at }) }
}

async function expectOnEveryMember(data: unknown): Promise<void> {
  for (const member of cluster.members) expect(await dataOf(member), member.name).toEqual(data)
  await cluster.ctl(['auth', 'enable'])
  for (const member of cluster.members) {
    const accepted: string[] = []
    for (const login of ['root:secret', 'root:', 'app:second', 'app:first', 'app:']) {
      const [name, password] = login.split(':')
      const response = await post(member, 'auth/authenticate', { name, password })
      if (response.includes('"token"')) accepted.push(login)
    }
    expect(accepted, member.name).toEqual(['root:secret', 'app:second'])
  }
  await cluster.ctl([...ROOT_LOGIN, 'auth', 'disable'])
  for (const at of cluster.members) await until('auth is disabled', () => dataOf(at))
}

async function untilAt(version: Version): Promise<void> {
  for (const { clientUrl, name } of cluster.members) {
    await until(`${name} is at ${version}`, async () =>
      (await (await fetch(`${clientUrl}/version`)).text()).includes(`"etcdcluster":"${version}.`),
    )
  }
}

/** Stops each group of members in turn, calls `change` for each member, and starts etcd on it. */
async function switchTo(
  version: Version,
  groups: readonly (readonly MemberProcess[])[],
  change?: (member: MemberProcess) => void,
): Promise<void> {
  for (const group of groups) {
    // A leader that stops with its followers would wait for its leadership transfer.
    const leader = await cluster.leader()
    for (const member of group.toSorted((a, b) => Number(a === leader) - Number(b === leader)))
      await member.stop()
    for (const member of group) change?.(member)
    for (const member of group) {
      const next = new MemberProcess({ ...member.options, kind: kindOf(version) })
      cluster.members[cluster.members.indexOf(member)] = next
      next.start([...cluster.joinFlags(), ...(version === '3.4' ? [] : [DOWNGRADE_CHECK[version]])])
    }
    await cluster.healthy()
  }
}

const DOWNGRADE_CHECK = {
  '3.5': '--experimental-downgrade-check-time=200ms',
  '3.6': '--downgrade-check-time=200ms',
  '3.7': '--downgrade-check-time=200ms',
}
const together = () => [[...cluster.members]]
const inTurn = () => cluster.members.map((member) => [member])

async function goBack(version: Version, route: (typeof ROUTES)[number]): Promise<void> {
  const isRolling = route === 'member by member'
  const steps = isRolling ? VERSIONS.slice(VERSIONS.indexOf(version), -1).reverse() : []
  for (const step of steps) {
    await post(await cluster.leader(), 'maintenance/downgrade', { action: 'ENABLE', version: step })
    await untilAt(step)
  }
  if (isRolling) {
    // This etcd member gets its backend from our leader instead of an export.
    const leader = await cluster.leader()
    await cluster.add(kindOf(version))
    await cluster.remove(cluster.members.find((one) => one !== leader) ?? leader)
  }
  await switchTo(version, isRolling ? inTurn().slice(0, 2) : together(), ({ dataDir }) => {
    renameSync(dataDir, `${dataDir}-old`)
    const words = ['export', `${dataDir}-old`, '--to', dataDir, '--etcd-version', version]
    execFileSync(process.execPath, [join(ROOT, 'bin/etcdutl'), ...words])
  })
  for (const { options } of cluster.members) {
    const url = `${options.peerUrl}/downgrade/enabled`
    await until('the downgrade ends', async () => (await (await fetch(url)).text()) !== 'true')
  }
}

function restore(version: Version, file: string): Promise<void> {
  return switchTo(version, together(), (member) => {
    member.wipe()
    const words = [
      ...['snapshot', 'restore', file, '--name', member.name, '--data-dir', member.dataDir],
      ...['--initial-cluster', cluster.initialCluster(), '--initial-cluster-token', 'restored'],
      ...['--initial-advertise-peer-urls', member.options.peerUrl],
    ]
    const program = version === '3.4' ? '/usr/bin/etcdctl' : `etcdutl-${version}`
    execFileSync(program, words, { stdio: 'pipe' })
  })
}

describeWith(['daemon', 'etcd', 'etcdctl', 'etcd-3.5', 'etcd-3.6', 'etcd-3.7'], 'etcd', () => {
  afterEach(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  test.each(
    sampled(VERSIONS.flatMap((version) => ROUTES.map((route) => [version, route] as const))),
  )(
    '%s can be operated as usual after going back %s',
    { timeout: 400_000 },
    async (version, route) => {
      cluster = await Cluster.start({ name: 'back', kinds: ['ours', 'ours', 'ours'], flags: FLAGS })
      await fill()
      const data = await dataOf(await cluster.leader())
      await goBack(version, route)
      await expectOnEveryMember(data)

      const added = await cluster.add(kindOf(version))
      await expectOnEveryMember(data)

      const leader = await cluster.leader()
      await cluster.remove(cluster.members.find((one) => one !== leader) ?? added)
      await cluster.add(kindOf(version))
      await expectOnEveryMember(data)

      const file = join(cluster.directory, 'snapshot.db')
      await cluster.ctl(['snapshot', 'save', file], { at: added })
      const next = VERSIONS[VERSIONS.indexOf(version) + 1]
      if (next !== undefined) {
        await switchTo(next, inTurn())
        await untilAt(next)
        await expectOnEveryMember(data)
      }

      await restore(version, file)
      await expectOnEveryMember(data)
    },
  )
})
