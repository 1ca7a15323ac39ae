// Goal: our cluster can be downgraded as etcd's can, replaced member by member with that etcd
// version, and upgraded again. Method: the downgrade API through the JSON gateway, then member
// replacement.
import { afterEach, expect, test } from 'vitest'
import { API_VERSION } from '../../../../src/base/version.js'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { onlyLong } from '../support/long-run.js'
import type { MemberKind, MemberProcess } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

interface Answer {
  readonly version?: string
  readonly message?: string
}
interface Versions {
  readonly etcdserver: string
  readonly etcdcluster: string
  readonly storage?: string
}

/** The minor versions below that of ours. */
const STEPS = ['3.6', '3.5', '3.4']

describeWith(['daemon', 'etcd', 'etcd-3.5', 'etcd-3.6', 'etcdctl'], 'downgrade', () => {
  let cluster: Cluster | undefined
  afterEach(async () => {
    await cluster?.destroy()
    cluster = undefined
  })
  logsOnFailure(() => cluster)

  async function downgrade(at: MemberProcess, action: string, version = ''): Promise<string> {
    const body = JSON.stringify({ action, version })
    const url = `${at.clientUrl}/v3/maintenance/downgrade`
    const response = await fetch(url, { method: 'POST', body })
    const answer = (await response.json()) as Answer
    return `${response.status} ${answer.message ?? answer.version}`
  }
  const versionsOf = async (url: string): Promise<Versions> =>
    (await (await fetch(`${url}/version`)).json()) as Versions
  const isEnabled = async ({ options }: MemberProcess): Promise<string> =>
    (await fetch(`${options.peerUrl}/downgrade/enabled`)).text()
  const allAt = async (of: Cluster, version: string): Promise<void> => {
    for (const { clientUrl, name } of of.members)
      await until(`${name} is at ${version}`, async () => {
        return (await versionsOf(clientUrl)).etcdcluster === `${version}.0`
      })
  }

  test.each<readonly [version: string, kind: MemberKind]>([
    ['3.6', 'etcd-3.6'],
    ['3.4', 'etcd'],
    ...onlyLong<[string, MemberKind]>(['3.5', 'etcd-3.5']),
  ])('our cluster is downgraded to %s, accepts members of that version, and upgrades again', async (version, kind) => {
    const of = await Cluster.start({ name: 'downgrade', kinds: ['ours', 'ours', 'ours'] })
    cluster = of
    const [first, second, third] = of.members
    if (first === undefined || second === undefined || third === undefined)
      throw new Error('no such member')
    await allAt(of, API_VERSION)
    expect(await downgrade(first, 'VALIDATE', '3.3')).toMatch(/^400 .*invalid downgrade target/)
    expect(await downgrade(first, 'VALIDATE', 'x')).toMatch(/^400 .*wrong downgrade target version/)
    expect(await downgrade(first, 'CANCEL')).toBe(`200 ${API_VERSION}`)

    let before = API_VERSION
    for (const step of STEPS.slice(0, STEPS.indexOf(version) + 1)) {
      expect(await downgrade(first, 'VALIDATE', step)).toBe(`200 ${before}`)
      expect(await downgrade(second, 'ENABLE', `${step}.2`)).toMatch(/^200 /)
      await allAt(of, step)
      before = step
    }
    const storage = version === '3.6' ? '3.6.0' : '3.5.0'
    expect((await versionsOf(first.clientUrl)).storage).toBe(storage)
    expect((await versionsOf(first.options.peerUrl)).etcdserver).toBe(`${version}.0`)
    expect(await isEnabled(second)).toBe('false')
    await third.restart()
    await of.healthy()
    await of.ctl(['put', 'a', 'x'])

    for (const ours of [second, third]) {
      await of.remove(ours)
      const joined = await of.add(kind)
      expect(await of.ctl(['get', 'a', '--print-value-only'], { at: joined })).toBe('x')
    }
    expect((await of.hashes()).size).toBe(1)
    await allAt(of, version)
    if (version === '3.4')
      expect(await downgrade(first, 'CANCEL')).toMatch(/^400 .*a member of etcd 3.4 or older/)

    for (const theirs of of.members.filter(({ options }) => options.kind === kind))
      await of.remove(theirs)
    // After the removals, a new leader may have to be elected first.
    await until('the downgrade ends', async () =>
      /^200 |no inflight downgrade/.test(await downgrade(first, 'CANCEL')),
    )
    await allAt(of, API_VERSION)
  })
})
