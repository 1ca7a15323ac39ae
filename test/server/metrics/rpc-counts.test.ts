// Calls are counted per method, and a unary call above the limit is reported once; streams may last.
import { expect, test } from 'vitest'
import { Metrics } from '../../../src/api/ops/metrics.js'
import type { RpcMethod } from '../../../src/ports/rpc.js'
import { RpcCounts } from '../../../src/server/metrics/server-metrics.js'
import { PutRequest, PutResponse } from '../../../src/wire/rpc.js'

const codecs = { request: PutRequest, response: PutResponse }
const put = { kind: 'unary', path: '/etcdserverpb.KV/Put', ...codecs, handle() {} } as RpcMethod
const watch = {
  kind: 'bidi-stream',
  path: '/etcdserverpb.Watch/Watch',
  ...codecs,
  handle: () => ({ onRequest() {}, onRequestsEnd() {} }),
} as RpcMethod

const caller = { remoteAddress: '10.0.0.7:1' }

test('slow unary calls are reported, slow streams are not, and all are counted by code', async () => {
  const slow: string[] = []
  const counts = new RpcCounts([put, watch], {
    aboveMs: 300,
    onSlow: (path, tookMs, remote) => slow.push(`${path} ${tookMs} ${remote}`),
  })
  counts.started(put)
  counts.received(put, 100)
  counts.handled(put, 0, 299, caller)
  counts.handled(put, 11, 301, caller)
  counts.handled(watch, 1, 100_000, caller)
  expect(slow).toEqual(['/etcdserverpb.KV/Put 301 10.0.0.7:1'])
  const metrics = new Metrics()
  counts.writeTo(metrics)
  const text = await metrics.text()
  expect(text).toMatch(
    /grpc_server_handled_total\{grpc_code="OutOfRange",grpc_method="Put",[^}]*\} 1/,
  )
  expect(text).toMatch(
    /grpc_server_handled_total\{grpc_code="Canceled",grpc_method="Watch",[^}]*\} 1/,
  )
  expect(text).toMatch(/etcd_network_client_grpc_received_bytes_total 100/)
})

test('extensive metrics include a duration histogram per method, starting at zero', async () => {
  const slow = { aboveMs: 300, onSlow: () => undefined }
  const [basic, extensive] = [new Metrics(), new Metrics()]
  for (const counts of [
    new RpcCounts([put, watch], slow),
    new RpcCounts([put, watch], slow, extensive),
  ]) {
    counts.handled(put, 0, 20, caller)
    counts.handled(put, 0, 2000, caller)
  }
  expect(await basic.text()).not.toContain('grpc_server_handling_seconds')
  const text = await extensive.text()
  const labels = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"'
  expect(text).toContain(`grpc_server_handling_seconds_bucket{${labels},le="0.025"} 1\n`)
  expect(text).toContain(`grpc_server_handling_seconds_sum{${labels}} 2.02\n`)
  expect(text).toMatch(/grpc_server_handling_seconds_count\{grpc_method="Watch",.*\} 0\n/)
})
