// Goal: etcd's dashboards find their series here. Method: run the same session on etcd 3.7 and on
// our member; ours must have all of etcd's metric families, and follow the same text format.
import { readdirSync, readFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { FAMILIES } from '../../../../src/api/ops/metric-families.js'
import { goModuleDirectory } from '../../../support/go-module.js'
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
  // A physical compaction also flushes the backend.
  ['compact', '--physical', '3'],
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

  // A family with labels is not exported before its first series, so no session shows them all.
  const server = goModuleDirectory('go.etcd.io/etcd/server/v3@v3.7.5')
  test.skipIf(server === undefined)('declares every family in the source of etcd 3.7', () => {
    const source = readdirSync(`${server}`, { recursive: true, encoding: 'utf8' })
      .filter((file) => /(?<!_test)\.go$/.test(file))
      .map((file) => readFileSync(`${server}/${file}`, 'utf8'))
      .join('')
    const theirs = [...source.matchAll(/prometheus\.(\w+)Opts\{(.*?)Help:/gs)].map(
      ([, type = '', fields = '']) => {
        const parts = [...fields.matchAll(/(?:Namespace|Subsystem|Name):\s*"(\w+)"/g)]
        return `${parts.map(([, part]) => part).join('_')} ${type.toLowerCase()}`
      },
    )
    const ours = Object.entries(FAMILIES).map(([name, { type }]) => `${name} ${type}`)
    expect(theirs.length).toBeGreaterThan(90)
    expect(theirs.filter((family) => !ours.includes(family))).toEqual([])
  })

  test.each(['etcd-3.7', 'ours'] as const)('shows an alarm and its end on %s', async (kind) => {
    const cluster = await Cluster.start({ name: 'metrics', kinds: [kind] })
    onTestFinished(() => cluster.destroy())
    const [url] = cluster.endpoints
    for (const [action, value] of Object.entries({ ACTIVATE: 1, DEACTIVATE: 0 })) {
      const body = JSON.stringify({ action, memberID: '171', alarm: 'NOSPACE' })
      await (await fetch(`${url}/v3/maintenance/alarm`, { method: 'POST', body })).text()
      expect(await (await fetch(`${url}/metrics`)).text()).toContain(
        `etcd_debugging_server_alarms{alarm_type="NOSPACE",server_id="ab"} ${value}\n`,
      )
    }
  })
})
