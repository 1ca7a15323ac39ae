// Goal: the chart's alert rules and dashboard use only series and labels that members serve. Method: promtool evaluates the
// queries over the metrics of a running cluster, labelled as the chart's ServiceMonitor labels them.
import { spawnSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, onTestFinished, test } from 'vitest'
import { Cluster, temporaryDirectory } from '../support/cluster.js'
import { render } from '../support/helm.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { describeWith, placeOf } from '../support/requirements.js'
import { untilReady } from '../support/until.js'

const TARGET_LABELS = 'job="db",namespace="apps",pod="db-0",instance="10.0.0.1:2381"'

interface RuleFile {
  readonly groups: readonly { readonly rules: readonly { readonly expr: string }[] }[]
}
interface Dashboard {
  readonly panels: readonly { readonly targets: readonly { readonly expr: string }[] }[]
}

const FILE = 'etcd-server_apps_db.json'

async function renderQueries(): Promise<{ rules: RuleFile; panels: readonly string[] }> {
  const objects = await render({
    monitoring: { alerts: { enabled: true }, dashboard: { enabled: true } },
  })
  const { spec: rules } = objects.get('PrometheusRule/db') as { spec: RuleFile }
  const { data } = objects.get('ConfigMap/db-dashboard') as { data: { [FILE]: string } }
  const dashboard: Dashboard = JSON.parse(
    data[FILE]
      .replaceAll('$job', 'db')
      .replaceAll('$namespace', 'apps')
      .replaceAll('$__rate_interval', '5m'),
  )
  return { rules, panels: dashboard.panels.flatMap(({ targets }) => targets.map((t) => t.expr)) }
}

/** One query for each selector of an expression. It requires the labels by which the expression groups. */
function selectorsOf(expression: string): readonly string[] {
  const grouping = /\bby \((.*?)\)/.exec(expression)?.[1]?.split(', ') ?? []
  const present = grouping.map((label) => `,${label}!=""`).join('')
  return Array.from(expression.matchAll(/\w+\{[^}]*/g), ([start]) => `${start}${present}}`)
}

/** The series of these metrics as promtool's input. All of them rise, so that rates and quantiles have a value. */
function seriesOf(metrics: string, names: ReadonlySet<string>): readonly object[] {
  const lines = `up 1\n${metrics}`.matchAll(/^(\w+)(?:\{(.*)\})? \S+$/gm)
  return Array.from(lines)
    .filter(([, name = '']) => names.has(name))
    .map(([, name, labels]) => ({
      series: `${name}{${labels ? `${labels},` : ''}${TARGET_LABELS}}`,
      values: '1+1x2',
    }))
}

describeWith(['daemon', 'helm', 'promtool'], 'the queries of the Helm chart', () => {
  let cluster: Cluster | undefined
  afterEach(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  test('find their series in the metrics of a member', async () => {
    const { rules, panels } = await renderQueries()
    const alerts = rules.groups.flatMap((group) => group.rules.map(({ expr }) => expr))
    const selectors = [...new Set([...alerts, ...panels].flatMap(selectorsOf))]
    const names = new Set(selectors.map((selector) => selector.replace(/\{.*/s, '')))
    expect(names.size).toBeGreaterThan(20)

    // Some series exist only with peers, TLS or backups, and one only after a peer has failed.
    const backups = temporaryDirectory('helm-backups')
    onTestFinished(() => rmSync(backups, { recursive: true, force: true }))
    const secure = (url: string): string => url.replace('http:', 'https:')
    cluster = await Cluster.start({
      name: 'helm-queries',
      kinds: ['ours', 'ours'],
      flags: ['--peer-auto-tls', `--backup-dir=${backups}`],
      adapt: async (options) => ({ ...options, peerUrl: secure(options.peerUrl) }),
    })
    const [first, second] = cluster.members
    const scrape = async (): Promise<string> => (await fetch(`${first?.clientUrl}/metrics`)).text()
    const scrapeWith = (name: string): Promise<string> =>
      untilReady(name, async () => {
        const text = await scrape()
        return text.includes(`\n${name}{`) && text
      })
    await scrapeWith('etcd_network_peer_round_trip_time_seconds_bucket')
    await second?.kill()
    const metrics = await scrapeWith('etcd_network_peer_sent_failures_total')

    const finds = (query: string, value: number) => ({
      expr: `count(${query}) > bool 0 or vector(0)`,
      eval_time: '2m',
      exp_samples: [{ labels: '{}', value }],
    })
    const promql_expr_test = [
      ...[...selectors, ...panels].map((query) => finds(query, 1)),
      finds('up{job="etcd"}', 0),
    ]
    const tests = [{ interval: '1m', input_series: seriesOf(metrics, names), promql_expr_test }]
    // JSON is YAML too. Loading the rules checks their syntax and their templates.
    const file = join(cluster.directory, 'test.yml')
    writeFileSync(join(cluster.directory, 'rules.yml'), JSON.stringify(rules))
    writeFileSync(file, JSON.stringify({ rule_files: ['rules.yml'], tests }))
    const { stdout, stderr } = spawnSync(placeOf('promtool'), ['test', 'rules', file])
    expect(`${stdout}${stderr}`).toMatch(/SUCCESS/)
  })
})
