// Goal: dashboards and alerts for etcd find their series here. Method: compare our metric families
// with those recorded from etcd 3.4.23 (test/golden/ops) and a list of those new in 3.5.
import { readFileSync } from 'node:fs'
import { Registry } from 'prom-client'
import { describe, expect, test } from 'vitest'
import { FAMILIES, type Family } from '../../../src/api/ops/metric-families.js'
import { Metrics } from '../../../src/api/ops/metrics.js'
import { linuxTest } from '../../support/systems.js'

const recorded = readFileSync(
  new URL('../../golden/ops/metrics-3.4.23.txt', import.meta.url),
  'utf8',
)

/** Gone in 3.5. */
const LEFT_OUT = /^etcd_debugging_mvcc_(db_total_size_in_bytes|delete_total|put_total|txn_total)$/

/** etcd's labelled metrics, which have no sample before their first use, and those since 3.5. */
const NOT_IN_RECORD: Readonly<Record<string, string>> = {
  etcd_server_learner_promote_failures: 'counter',
  etcd_server_client_requests_total: 'counter',
  etcd_server_range_duration_seconds: 'histogram',
  etcd_server_request_duration_seconds: 'histogram',
  etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds: 'histogram',
  etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds: 'histogram',
  etcd_debugging_server_watch_send_loop_control_stream_duration_seconds: 'histogram',
  etcd_debugging_server_watch_send_loop_progress_duration_seconds: 'histogram',
  etcd_server_healthcheck: 'gauge',
  etcd_server_healthchecks_total: 'counter',
  etcd_server_apply_duration_seconds: 'histogram',
  etcd_disk_wal_write_duration_seconds: 'histogram',
  etcd_debugging_mvcc_db_compaction_last: 'gauge',
  etcd_debugging_mvcc_range_total: 'counter',
  etcd_network_active_peers: 'gauge',
  etcd_network_known_peers: 'gauge',
  etcd_network_disconnected_peers_total: 'counter',
  etcd_network_peer_sent_bytes_total: 'counter',
  etcd_network_peer_sent_failures_total: 'counter',
  etcd_network_peer_received_bytes_total: 'counter',
  etcd_network_peer_received_failures_total: 'counter',
  etcd_network_peer_round_trip_time_seconds: 'histogram',
  etcd_network_snapshot_send_inflights_total: 'gauge',
  etcd_network_snapshot_send_success: 'counter',
  etcd_network_snapshot_send_failures: 'counter',
  etcd_network_snapshot_send_total_duration_seconds: 'histogram',
  etcd_network_snapshot_receive_inflights_total: 'gauge',
  etcd_network_snapshot_receive_success: 'counter',
  etcd_network_snapshot_receive_failures: 'counter',
  etcd_network_snapshot_receive_total_duration_seconds: 'histogram',
  etcd_network_server_stream_failures_total: 'counter',
  etcd_http_received_total: 'counter',
  etcd_http_failed_total: 'counter',
  etcd_http_successful_duration_seconds: 'histogram',
  etcd_debugging_store_reads_failed_total: 'counter',
  etcd_debugging_store_writes_failed_total: 'counter',
  promhttp_metric_handler_requests_in_flight: 'gauge',
  promhttp_metric_handler_requests_total: 'counter',
  etcd_server_feature_enabled: 'gauge',
  grpc_server_started_total: 'counter',
  grpc_server_handled_total: 'counter',
  grpc_server_handling_seconds: 'histogram',
  grpc_server_msg_received_total: 'counter',
  grpc_server_msg_sent_total: 'counter',
}

/** Has a series for each code that a scrape can end with. */
const SCRAPES = 'promhttp_metric_handler_requests_total'

const typeOf = (name: string): string | undefined =>
  (FAMILIES as Readonly<Record<string, Family>>)[name]?.type

describe('metric families', () => {
  const etcd = recorded
    .trim()
    .split('\n')
    .map((line) => line.split(' '))
    .filter(([name]) => !LEFT_OUT.test(name ?? ''))

  linuxTest('include all of etcd 3.4.23, with the same types', async () => {
    const shown = await new Metrics().text()
    const ours = (name: string): string | undefined =>
      typeOf(name) ?? new RegExp(`^# TYPE ${name} (.*)$`, 'm').exec(shown)?.[1]
    expect(etcd.map(([name = '']) => [name, ours(name)])).toEqual(etcd)
  })

  test('include the labelled families and those new in etcd 3.5', () => {
    for (const [name, type] of Object.entries(NOT_IN_RECORD)) {
      expect([name, typeOf(name)]).toEqual([name, type])
    }
  })

  test('have an initial sample only if they have no labels', async () => {
    const shown = new Set(
      [...(await new Metrics().text()).matchAll(/^# TYPE (\S+)/gm)].map((match) => match[1]),
    )
    const wrong = Object.entries(FAMILIES as Readonly<Record<string, Family>>).filter(
      ([name, { labels = [] }]) => shown.has(name) !== (labels.length === 0 || name === SCRAPES),
    )
    expect(wrong).toEqual([])
  })

  test('have WAL fsync buckets that double from 1 ms', () => {
    const { buckets } = FAMILIES.etcd_disk_wal_fsync_duration_seconds as {
      buckets: readonly number[]
    }
    expect(buckets).toHaveLength(14)
    expect(buckets[0]).toBe(0.001)
    expect(buckets[13]).toBe(8.192)
  })
})

describe('Metrics', () => {
  test('sets gauges and externally counted totals, and increments counters', async () => {
    const metrics = new Metrics()
    metrics.set('etcd_server_has_leader', 1)
    metrics.set('etcd_mvcc_put_total', 5)
    metrics.set('etcd_mvcc_put_total', 7)
    metrics.add('etcd_server_health_success')
    metrics.add('etcd_server_health_success', 2)
    // A gauge in etcd, though it only grows.
    metrics.add('etcd_disk_wal_write_bytes_total', 9)
    metrics.set('etcd_server_id', 1, { server_id: 'c9f751f0b0b4fa5a' })
    metrics.observe('etcd_disk_wal_fsync_duration_seconds', 0.0015)
    const text = await metrics.text()
    expect(text).toContain('\netcd_server_has_leader 1\n')
    expect(text).toContain('\netcd_mvcc_put_total 7\n')
    expect(text).toContain('\netcd_server_health_success 3\n')
    expect(text).toContain('\netcd_disk_wal_write_bytes_total 9\n')
    expect(text).toContain('\netcd_server_id{server_id="c9f751f0b0b4fa5a"} 1\n')
    expect(text).toContain('\netcd_disk_wal_fsync_duration_seconds_bucket{le="0.001"} 0\n')
    expect(text).toContain('\netcd_disk_wal_fsync_duration_seconds_bucket{le="0.002"} 1\n')
    expect(text).toContain('\netcd_disk_wal_fsync_duration_seconds_count 1\n')
  })

  test('runs the collectors before each scrape', async () => {
    const metrics = new Metrics()
    let calls = 0
    metrics.onScrape(() => metrics.set('etcd_debugging_mvcc_keys_total', ++calls))
    expect(await metrics.text()).toContain('\netcd_debugging_mvcc_keys_total 1\n')
    expect(await metrics.text()).toContain('\netcd_debugging_mvcc_keys_total 2\n')
  })

  test('shows each change of a histogram, and new series in order', async () => {
    const metrics = new Metrics()
    const name = 'etcd_network_peer_round_trip_time_seconds'
    const counts = async () => (await metrics.text()).match(new RegExp(`^${name}_count.*`, 'gm'))
    const histogram = metrics.plainHistogram(name, { To: 'b' })
    expect(await counts()).toEqual([`${name}_count{To="b"} 0`])
    // This leaves the sum as it was.
    histogram.observe(0)
    expect(await counts()).toEqual([`${name}_count{To="b"} 1`])
    histogram.add([2], 0)
    metrics.observe(name, 1, { To: 'a' })
    expect(await counts()).toEqual([`${name}_count{To="a"} 1`, `${name}_count{To="b"} 3`])
  })

  test('continues a histogram after a restart within the process', async () => {
    const metrics = new Metrics()
    const name = 'etcd_disk_wal_fsync_duration_seconds'
    const restart = metrics.checkpoint()
    metrics.plainHistogram(name, {}).observe(1)
    restart()
    metrics.plainHistogram(name, {}).observe(1)
    expect((await metrics.text()).match(new RegExp(`^${name}_count.*`, 'gm'))).toEqual([
      `${name}_count 2`,
    ])
  })

  test("supports the default labels, the reset and the merge of a program's registry", async () => {
    const registry = new Registry()
    registry.setDefaultLabels({ app: 'a' })
    const metrics = new Metrics(registry)
    const name = 'etcd_disk_wal_fsync_duration_seconds'
    const histogram = metrics.plainHistogram(name, {})
    histogram.observe(1, 5)
    registry.resetMetrics()
    histogram.observe(1)
    expect(await metrics.text()).toContain(`\n${name}_count{app="a"} 1\n`)
    expect(await registry.metrics()).toContain(`\n${name}_count{app="a"} 1\n`)
    expect(await Registry.merge([registry]).metrics()).toContain(`\n${name}_count 1\n`)
  })
})
