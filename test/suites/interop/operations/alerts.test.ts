// Goal: etcd's alert rules stay silent on our healthy cluster and fire on a fault, as with etcd
// 3.5. Method: scrape a running cluster twice, extrapolate that to one hour, and evaluate the rules
// with promtool.
import { spawnSync } from 'node:child_process'
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { type MemberKind, type MemberProcess, ROOT } from '../support/member-process.js'
import { describeWith, placeOf } from '../support/requirements.js'
import { until } from '../support/until.js'

const MINUTES = 60
type Page = ReadonlyMap<string, number>

/** The series that the alerts use. Series of unused methods would only slow the test. */
const WANTED =
  /^(etcd_(server_|network_peer_|disk_(.*bucket|space_low)|mvcc_db_)|grpc_server_handled_total.* [1-9])/
/** These alerts depend on the speed of the machine. */
const OF_THE_MACHINE = ['EtcdDiskSlow', 'EtcdPeersSlow']

async function pageOf({ clientUrl }: MemberProcess): Promise<Page> {
  const text = await (await fetch(`${clientUrl}/metrics`)).text()
  const lines = text.split('\n').filter((line) => WANTED.test(line))
  return new Map(lines.map((line) => [line.replace(/ \S+$/, ''), Number(/\S+$/.exec(line)?.[0])]))
}

/** A series as promtool reads it: from the first value on, the same step each minute. */
function series(name: string, instance: string, from: number, step: number): object {
  const [family = '', labels = ''] = name.replace(/\}$/, '').split('{')
  const all = [labels, 'job="etcd"', `instance="${instance}"`].filter((label) => label !== '')
  const values = `${from}${step < 0 ? '' : '+'}${step}x${MINUTES}`
  return { series: `${family}{${all.join(',')}}`, values }
}

describeWith(['daemon', 'etcd-3.5', 'etcdctl', 'promtool'], 'alerts', () => {
  let cluster: Cluster | undefined
  afterEach(async () => {
    await cluster?.destroy()
    cluster = undefined
  })
  logsOnFailure(() => cluster)

  /** The alerts that fire if the activity during `work` continues for an hour. */
  async function firing(
    of: Cluster,
    expected: readonly string[],
    work: () => Promise<unknown>,
    ignored = OF_THE_MACHINE,
  ): Promise<string> {
    const running = of.members.filter(({ isRunning }) => isRunning)
    const before = await Promise.all(running.map(pageOf))
    await work()
    const after = await Promise.all(running.map(pageOf))
    const input_series = of.members.map(({ name, isRunning }) =>
      series('up', name, isRunning ? 1 : 0, 0),
    )
    for (const [at, { name }] of running.entries()) {
      for (const [key, value] of after[at] ?? []) {
        const from = before[at]?.get(key) ?? 0
        if (Number.isFinite(value)) input_series.push(series(key, name, from, value - from))
      }
    }
    const directory = join(of.directory, 'alerts')
    mkdirSync(directory, { recursive: true })
    copyFileSync(join(ROOT, 'examples/prometheus-alerts.yml'), join(directory, 'alerts.yml'))
    const exp_samples = expected.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 }))
    const others = `alertname!~"${ignored.join('|')}"`
    const expr = `group by (alertname) (ALERTS{alertstate="firing",${others}})`
    const promql_expr_test = [{ expr, eval_time: '55m', exp_samples }]
    // JSON is YAML too.
    const tests = [{ interval: '1m', input_series, promql_expr_test }]
    const file = join(directory, 'test.yml')
    writeFileSync(file, JSON.stringify({ rule_files: ['alerts.yml'], tests }))
    const { stdout, stderr } = spawnSync(placeOf('promtool'), ['test', 'rules', file])
    return `${stdout}${stderr}`
  }

  test.each<MemberKind>([
    'ours',
    'etcd-3.5',
  ])('on a cluster of %s stay silent while it is healthy, and fire on a fault', async (kind) => {
    const flags = ['--metrics=extensive']
    const of = await Cluster.start({ name: 'alerts', kinds: [kind, kind, kind], flags })
    cluster = of
    const [first, second, third] = of.members
    if (first === undefined || second === undefined || third === undefined) throw new Error('none')
    const write = async (): Promise<void> => {
      for (let at = 0; at < 5; at++) await of.ctl(['put', `k${at}`, 'x'])
    }
    expect(await firing(of, [], write)).toMatch(/SUCCESS/)

    const grant = JSON.stringify({ TTL: '100', ID: '7' })
    const granted = (): Promise<Response> =>
      fetch(`${first.clientUrl}/v3/lease/grant`, { method: 'POST', body: grant })
    await granted()
    // The lease exists already.
    expect(await firing(of, ['EtcdRequestsFail'], granted)).toMatch(/SUCCESS/)

    await third.kill()
    await until('writes continue', async () => {
      await write()
      return true
    })
    const lacking = ['EtcdMemberDown', 'EtcdPeerUnreachable']
    const spell = async (): Promise<void> => {
      await write()
      await new Promise((resolve) => setTimeout(resolve, 3000))
    }
    expect(await firing(of, lacking, spell)).toMatch(/SUCCESS/)

    await second.kill()
    const hasLeader = async (): Promise<boolean> =>
      (await pageOf(first)).get('etcd_server_has_leader') === 1
    await until('there is no leader', async () => !(await hasLeader()))
    const lost = ['EtcdMemberDown', 'EtcdNoLeader', 'EtcdQuorumLost']
    if (kind === 'ours') {
      const unhealthy = 'etcd_server_unhealthy{reason="no_leader"}'
      await until('it is unhealthy', async () => (await pageOf(first)).get(unhealthy) === 1)
      lost.push('EtcdMemberUnhealthy')
    }
    const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 3000))
    // Whether a member that cannot be elected sends any messages is unspecified.
    const ignored = [...OF_THE_MACHINE, 'EtcdPeerUnreachable']
    expect(await firing(of, lost, pause, ignored)).toMatch(/SUCCESS/)
  })

  test.each<MemberKind>([
    'ours',
    'etcd-3.5',
  ])('on a voter and a learner of %s without a quota report only what is down', async (kind) => {
    const flags = ['--quota-backend-bytes=-1']
    const of = await Cluster.start({ name: 'alerts', kinds: [kind], flags })
    cluster = of
    const learner = await of.add(kind, { isLearner: true })
    await until('the learner has started', () => of.idOf(learner))
    await learner.kill()
    const write = () => of.ctl(['put', 'k', 'x'])
    const ignored = [...OF_THE_MACHINE, 'EtcdPeerUnreachable']
    expect(await firing(of, ['EtcdMemberDown'], write, ignored)).toMatch(/SUCCESS/)
  })
})
