// Goal: etcd's alert rules stay silent on our healthy cluster and fire on a fault, as with etcd
// 3.5. Method: scrape a running cluster twice, extrapolate that to one hour, and evaluate the rules
// with promtool.
import { spawnSync } from 'node:child_process'
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { Cluster, temporaryDirectory } from '../support/cluster.js'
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
})

describeWith(['promtool'], 'backup alerts', () => {
  test('fire for a stale or overdue backup, failing backups, and a lagging WAL archive', () => {
    const directory = temporaryDirectory('alerts-backups')
    try {
      copyFileSync(join(ROOT, 'examples/prometheus-alerts.yml'), join(directory, 'alerts.yml'))
      // Three days of samples every four minutes, evaluated every half hour.
      const count = (3 * 24 * 60) / 4
      const one = (name: string, values: string, labels = '') => ({
        series: `etcd_server_backup${name}{job="etcd",instance="a"${labels}}`,
        values: `${values}x${count}`,
      })
      const sound = one('_last_success_timestamp_seconds', '3600+240')
      const old = one('_last_success_timestamp_seconds', '3600+0')
      const fails = one('s_total', '0+1', ',outcome="failure"')
      const late = one('_log_lag_seconds', '700+0')
      const expr = 'group by (alertname) (ALERTS{alertstate="firing"})'
      const firing = (names: readonly string[], ...input_series: readonly object[]) => {
        const exp_samples = names.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 }))
        const promql_expr_test = [{ expr, eval_time: '70h', exp_samples }]
        return { interval: '4m', input_series, promql_expr_test }
      }
      const tests = [
        firing([], sound),
        firing(['EtcdBackupOld'], old),
        firing(['EtcdBackupOverdue'], one('_problem', '1+0', ',reason="snapshot_overdue"')),
        firing(['EtcdBackupLogLate'], sound, late),
        firing(['EtcdBackupFails'], sound, fails),
      ]
      const file = join(directory, 'test.yml')
      writeFileSync(
        file,
        JSON.stringify({ rule_files: ['alerts.yml'], evaluation_interval: '30m', tests }),
      )
      const { stdout, stderr } = spawnSync(placeOf('promtool'), ['test', 'rules', file])
      expect(`${stdout}${stderr}`).toMatch(/SUCCESS/)
    } finally {
      rmSync(directory, { recursive: true, force: true })
    }
  })
})
