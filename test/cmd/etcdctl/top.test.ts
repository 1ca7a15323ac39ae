// Goal: `top` shows what the metrics contain. Method: two metrics pages of a member, one second
// apart.
import { expect, test } from 'vitest'
import { rowOf, TOP_COLUMNS } from '../../../src/cmd/etcdctl/commands/top/rows.js'
import { quantileBetween } from '../../../src/diagnosis/histogram.js'
import { MemberMetrics } from '../../../src/diagnosis/member-metrics.js'
import { Member, StatusResponse } from '../../../src/wire/rpc.js'

const page = (puts: number, fast: number, all: number) => `# HELP of something
etcd_mvcc_put_total ${puts}
etcd_mvcc_delete_total 1
grpc_server_handled_total{grpc_code="OK",grpc_type="unary"} ${puts}
grpc_server_handled_total{grpc_code="Canceled",grpc_type="unary"} 2
grpc_server_handling_seconds_bucket{grpc_type="bidi_stream",le="+Inf"} 50
etcd_disk_wal_fsync_duration_seconds_bucket{le="0.001"} ${fast}
etcd_disk_wal_fsync_duration_seconds_bucket{le="0.002"} ${all}
etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"} ${all}
`

test('rates and latencies cover the interval between two samples', () => {
  const status = StatusResponse.create({ dbSize: 500, dbSizeQuota: 1000, version: '3.6.0' })
  const sample = (atMs: number, text: string) => ({
    endpoint: 'h:1',
    atMs,
    tookMs: 1,
    failure: '',
    status,
    metrics: new MemberMetrics(text),
  })
  const [before, after] = [sample(1000, page(10, 5, 10)), sample(3000, page(30, 5, 110))]
  const cells = rowOf(after, before, [])
  expect(cells.slice(2, 9)).toEqual(['500 B', '50%', '10', '10', '-', '-', '1.99 ms'])
  expect(rowOf(before, after, []).slice(4, 6)).toEqual(['-', '-'])
})

test('a row shows the release of a member that exports it', () => {
  const runtime = 'etcd_server_go_version{server_go_version="node v22"} 1\n'
  const releaseIn = (text: string) => {
    const sample = { endpoint: 'h:1', atMs: 0, tookMs: 1, failure: '', status: undefined }
    const cells = rowOf({ ...sample, metrics: new MemberMetrics(text) }, undefined, [])
    return cells[TOP_COLUMNS.indexOf('release')]
  }
  expect(releaseIn(`${runtime}etcd_server_release{release="1.2.0"} 1\n`)).toBe('1.2.0')
  expect(releaseIn(page(1, 1, 1))).toBe('-')
})

test('a percentile needs observations, and is capped at the last bound', () => {
  const counts = new Map([
    [1, 0],
    [Number.POSITIVE_INFINITY, 4],
  ])
  expect(quantileBetween(undefined, counts, 0.99)).toBe(1)
  expect(quantileBetween(counts, counts, 0.99)).toBeUndefined()
  expect(quantileBetween(undefined, undefined, 0.99)).toBeUndefined()
})

test.each([
  ['connection refused', '', 'down'],
  ['timed out', '', 'unknown'],
  ['timed out', 'etcd_server_has_leader 0', 'no leader'],
  ['user name is empty', 'etcd_server_has_leader 1\netcd_server_is_leader 1', 'leader'],
])('after "%s", with the metrics %j, the role is "%s"', (failure, text, role) => {
  const metrics = text === '' ? undefined : new MemberMetrics(text)
  const sample = { endpoint: 'h:1', atMs: 0, tookMs: 1, failure, status: undefined, metrics }
  const member = Member.create({ name: 'm1', clientURLs: ['http://h:1'] })
  expect(rowOf(sample, undefined, [member]).slice(0, 2)).toEqual(['m1', role])
})
