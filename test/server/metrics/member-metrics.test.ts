// Goal: member activity updates the same metrics as in etcd. Method: call the member's observer and
// read the metrics text.
import { expect, test } from 'vitest'
import { Metrics } from '../../../src/api/ops/metrics.js'
import { memberObserver } from '../../../src/server/metrics/member-metrics.js'
import { writeV2Metrics } from '../../../src/server/metrics/v2-metrics.js'

test('applied requests are timed by operation and outcome', async () => {
  const metrics = new Metrics()
  const observer = memberObserver(metrics)
  observer.appliedV3('deleteRange', true, 0.15)
  observer.appliedV3('deleteRange', true, 300)
  observer.appliedV3('deleteRange', false, 1)
  observer.appliedV2('PUT', true, 1)
  const text = await metrics.text()
  const name = 'etcd_server_apply_duration_seconds'
  const labels = 'op="DeleteRange",success="true",version="v3"'
  expect(text).toContain(`${name}_bucket{${labels},le="0.0002"} 1\n`)
  expect(text).toContain(`${name}_count{${labels}} 2\n`)
  expect(text).toContain(`${name}_count{op="DeleteRange",success="false",version="v3"} 1\n`)
  expect(text).toContain(`${name}_count{op="PUT",success="true",version="v2"} 1\n`)
})

test('a compaction updates its duration and deleted-key metrics', async () => {
  const metrics = new Metrics()
  const observer = memberObserver(metrics)
  observer.compactionPaused(3, 40)
  observer.compactionPaused(5, 2)
  observer.compactionFinished(120)
  const text = await metrics.text()
  for (const line of [
    'db_compaction_keys_total 42',
    'db_compaction_pause_duration_milliseconds_sum 8',
    'index_compaction_pause_duration_milliseconds_count 2',
    'db_compaction_total_duration_milliseconds_sum 120',
  ])
    expect(text).toContain(`\netcd_debugging_mvcc_${line}\n`)
  expect(text).not.toContain('\netcd_debugging_mvcc_db_compaction_last 0\n')
})

test('v2 store metrics list only the actions that occurred', async () => {
  const metrics = new Metrics()
  const counts = { getsSuccess: 2, getsFail: 1, setsSuccess: 3, compareAndSwapFail: 4, watchers: 5 }
  for (let scrape = 0; scrape < 2; scrape++) writeV2Metrics(metrics, JSON.stringify(counts))
  const lines = (await metrics.text())
    .split('\n')
    .filter((line) => /^etcd_debugging_store_.* [1-9]/.test(line))
  expect(lines).toEqual([
    'etcd_debugging_store_reads_failed_total{action="get"} 1',
    'etcd_debugging_store_reads_total{action="get"} 3',
    'etcd_debugging_store_watchers 5',
    'etcd_debugging_store_writes_failed_total{action="compareAndSwap"} 4',
    'etcd_debugging_store_writes_total{action="compareAndSwap"} 4',
    'etcd_debugging_store_writes_total{action="set"} 3',
  ])
})

test('defragmentation and hashing durations are recorded separately', async () => {
  const metrics = new Metrics()
  const observer = memberObserver(metrics)
  observer.worked('defragmentation', 1500)
  observer.worked('hash-kv', 250)
  const text = await metrics.text()
  expect(text).toContain('\netcd_disk_backend_defrag_duration_seconds_sum 1.5\n')
  expect(text).toContain('\netcd_mvcc_hash_rev_duration_seconds_sum 0.25\n')
  expect(text).toContain('\netcd_mvcc_hash_duration_seconds_count 0\n')
})

test('request durations are recorded by type, and watch send durations by stream', async () => {
  const metrics = new Metrics()
  const observer = memberObserver(metrics)
  observer.rangeServed(2)
  observer.readEnded('readonlyTxn', false, 4)
  observer.proposalEnded('leaseGrant', true, 8)
  observer.watchersServed(4, 8, 16)
  observer.watchAnswered(1)
  const moved = (await metrics.text())
    .split('\n')
    .filter((line) => /(request_duration|send_loop)\S+_(sum|count)/.test(line))
    .filter((line) => !line.endsWith(' 0'))
  const request = (of: string, seconds: number): readonly string[] => [
    `etcd_server_request_duration_seconds_sum{${of}} ${seconds}`,
    `etcd_server_request_duration_seconds_count{${of}} 1`,
  ]
  const loop = 'etcd_debugging_server_watch_send_loop'
  expect(moved).toEqual([
    `${loop}_control_stream_duration_seconds_sum 0.001`,
    `${loop}_control_stream_duration_seconds_count 1`,
    `${loop}_watch_stream_duration_per_event_seconds_sum 0.008`,
    `${loop}_watch_stream_duration_per_event_seconds_count 4`,
    `${loop}_watch_stream_duration_seconds_sum 0.016`,
    `${loop}_watch_stream_duration_seconds_count 4`,
    ...request('success="false",type="ReadonlyTxn"', 0.004),
    ...request('success="true",type="LeaseGrant"', 0.008),
    ...request('success="true",type="Range"', 0.002),
  ])
})
