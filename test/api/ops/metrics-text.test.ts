// Goal: /metrics has the exact format of Go's client library, because tools compare whole lines.
// Method: reproduce lines that etcd 3.5.33 printed from the same values.
import { Counter, Gauge, Registry, Summary } from 'prom-client'
import { expect, test } from 'vitest'
import { goFloat, metricsText, registryText } from '../../../src/api/ops/metrics-text.js'
import { PlainHistogram } from '../../../src/api/ops/plain-histogram.js'

test.each([
  [0, '0'],
  [1, '1'],
  [0.06917027399999999, '0.06917027399999999'],
  [999_999, '999999'],
  [1_000_000, '1e+06'],
  [1_797_565_384, '1.797565384e+09'],
  [2 ** 64, '1.8446744073709552e+19'],
  [0.0001, '0.0001'],
  [0.00001, '1e-05'],
  [-1_500_000, '-1.5e+06'],
  [Number.POSITIVE_INFINITY, '+Inf'],
  [Number.NEGATIVE_INFINITY, '-Inf'],
  [Number.NaN, 'NaN'],
])('%d is formatted as %s', (value, text) => {
  expect(goFloat(value)).toBe(text)
})

test('families and labels are sorted by name, series by their labels, without blank lines', async () => {
  const registry = new Registry()
  const registers = [registry]
  const handled = new Counter({
    name: 'grpc_server_handled_total',
    help: 'Total number of RPCs completed on the server, regardless of success or failure.',
    labelNames: ['grpc_type', 'grpc_service', 'grpc_method', 'grpc_code'],
    registers,
  })
  const kv = { grpc_type: 'unary', grpc_service: 'etcdserverpb.KV' }
  handled.inc({ ...kv, grpc_method: 'Range', grpc_code: 'OK' }, 2)
  handled.inc({ ...kv, grpc_method: 'Put', grpc_code: 'OK' }, 3)
  handled.inc({ ...kv, grpc_method: 'Range', grpc_code: 'Aborted' }, 0)
  new Gauge({ name: 'etcd_server_has_leader', help: 'Whether\nor \\not', registers }).set(1)
  new Gauge({ name: 'etcd_server_id', help: 'No sample yet.', labelNames: ['id'], registers })
  new Summary({ name: 'go_gc', help: 'Pauses.', percentiles: [0.5], registers }).observe(2)
  expect(await registryText(registry)).toBe(`# HELP etcd_server_has_leader Whether\\nor \\\\not
# TYPE etcd_server_has_leader gauge
etcd_server_has_leader 1
# HELP go_gc Pauses.
# TYPE go_gc summary
go_gc{quantile="0.5"} 2
go_gc_sum 2
go_gc_count 1
# HELP grpc_server_handled_total Total number of RPCs completed on the server, regardless of success or failure.
# TYPE grpc_server_handled_total counter
grpc_server_handled_total{grpc_code="Aborted",grpc_method="Range",grpc_service="etcdserverpb.KV",grpc_type="unary"} 0
grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 3
grpc_server_handled_total{grpc_code="OK",grpc_method="Range",grpc_service="etcdserverpb.KV",grpc_type="unary"} 2
`)
})

test('histogram buckets are cumulative and include their upper bound', () => {
  const histogram = new PlainHistogram([0.5, 1])
  for (const value of [0.5, 0.75, 8]) histogram.observe(value)
  const values = histogram.samples('took', { To: 'a"b' })
  const text = metricsText([{ name: 'took', help: 'Time.', type: 'histogram', values }])
  expect(text).toBe(`# HELP took Time.
# TYPE took histogram
took_bucket{To="a\\"b",le="0.5"} 1
took_bucket{To="a\\"b",le="1"} 2
took_bucket{To="a\\"b",le="+Inf"} 3
took_sum{To="a\\"b"} 9.25
took_count{To="a\\"b"} 3
`)
})
