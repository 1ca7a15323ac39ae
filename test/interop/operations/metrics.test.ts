// Goal: etcd's dashboards find their series here. Method: run the same session on etcd 3.7 and on
// our member; ours must have all of etcd's metric families, and follow the same text format.
import { expect, test } from 'vitest'
import { FAMILIES } from '../../../src/api/ops/metric-families.js'
import { Cluster } from '../support/cluster.js'
import type { MemberKind } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

/** The families that prom-client adds. */
const OF_NODE = /^(nodejs|process)_/

const SESSION = [
  ['put', 'k', 'one'],
  ['put', 'k', 'two'],
  ['get', 'k'],
  ['del', 'k'],
  ['lease', 'grant', '100'],
  ['compact', '3'],
  ['endpoint', 'status'],
] as const

const familiesOf = (page: string): readonly string[] =>
  [...page.matchAll(/^# TYPE (.*)$/gm)].map((match) => match[1] ?? '')

describeWith(['daemon', 'etcd-3.7', 'etcdctl'], '/metrics after the same session', () => {
  async function pageAfterSession(kind: MemberKind): Promise<string> {
    const flags = ['--metrics=extensive']
    const cluster = await Cluster.start({ name: 'metrics', kinds: [kind], flags })
    try {
      for (const args of SESSION) await cluster.ctl(args)
      return await (await fetch(`${cluster.endpoints[0]}/metrics`)).text()
    } finally {
      await cluster.destroy()
    }
  }

  test('has the families of etcd 3.7, and otherwise only documented ones', async () => {
    const theirs = familiesOf(await pageAfterSession('etcd-3.7'))
    const page = await pageAfterSession('ours')
    const ours = familiesOf(page)
    expect(theirs.filter((family) => !ours.includes(family))).toEqual([])
    const more = ours.filter((family) => !OF_NODE.test(family) && !theirs.includes(family))
    const declared = Object.entries(FAMILIES).map(([name, { type }]) => `${name} ${type}`)
    expect(more.filter((family) => !declared.includes(family))).toEqual([])
    expect(ours).toEqual([...ours].sort())
    expect(page).not.toMatch(/\n\n/)
    expect(page).toMatch(/etcd_disk_backend_commit_duration_seconds_count [1-9]/)
  })
})
