// Goal: a collector can decode our spans. Method: protobufjs with the fields of the published OTLP
// schema.
import protobuf from 'protobufjs'
import { expect, test } from 'vitest'
import { EXPORT_METHOD, exportRequest, type SpanRecord } from '../../src/wire/otlp.js'

const schema = protobuf
  .parse(`syntax = "proto3";
message Value { oneof value { string string_value = 1; int64 int_value = 3; } }
message Attribute { string key = 1; Value value = 2; }
message Status { string message = 2; int32 code = 3; }
message Span {
  bytes trace_id = 1; bytes span_id = 2; string trace_state = 3; bytes parent_span_id = 4;
  string name = 5; int32 kind = 6; fixed64 start = 7; fixed64 end = 8;
  repeated Attribute attributes = 9; Status status = 15;
}
message Scope { string name = 1; string version = 2; }
message ScopeSpans { Scope scope = 1; repeated Span spans = 2; }
message Resource { repeated Attribute attributes = 1; }
message ResourceSpans { Resource resource = 1; repeated ScopeSpans scope_spans = 2; }
message Request { repeated ResourceSpans resource_spans = 1; }
`)
  .root.lookupType('Request')

const span: SpanRecord = {
  traceId: new Uint8Array(16).fill(1),
  spanId: new Uint8Array(8).fill(2),
  parentSpanId: new Uint8Array(8).fill(3),
  traceState: 'a=b',
  name: 'Range',
  kind: 'SERVER',
  startNs: 2n ** 63n + 1n,
  endNs: 2n ** 63n + 7n,
  attributes: { method: 'Range', keys: 5, none: 0, empty: '' },
  failure: undefined,
}
const attribute = (key: string, value: object) => ({ key, value })

test('spans are encoded with their times, attributes and failures', () => {
  const failed = { ...span, kind: 'INTERNAL' as const, failure: 'too late', attributes: {} }
  const scope = { name: 'etcd', version: '1' }
  const request = exportRequest({ 'service.name': 'one' }, scope, [span, failed])
  const read = schema.toObject(schema.decode(EXPORT_METHOD.request.encode(request)), {
    longs: String,
  })
  const fields = {
    traceId: span.traceId,
    spanId: span.spanId,
    parentSpanId: span.parentSpanId,
    traceState: 'a=b',
    name: 'Range',
    start: '9223372036854775809',
    end: '9223372036854775815',
  }
  const attributes = [
    attribute('method', { stringValue: 'Range' }),
    attribute('keys', { intValue: '5' }),
    attribute('none', { intValue: '0' }),
    attribute('empty', { stringValue: '' }),
  ]
  const spans = [
    { ...fields, kind: 2, attributes },
    { ...fields, kind: 1, status: { message: 'too late', code: 2 } },
  ]
  const resource = { attributes: [attribute('service.name', { stringValue: 'one' })] }
  expect(read).toEqual({ resourceSpans: [{ resource, scopeSpans: [{ scope, spans }] }] })
})
