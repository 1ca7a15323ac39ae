import { Server, ServerCredentials } from '@grpc/grpc-js'
import protobuf from 'protobufjs'

const SCHEMA = `syntax = "proto3";
message ExportTraceServiceRequest { repeated ResourceSpans resource_spans = 1; }
message ResourceSpans { Resource resource = 1; repeated ScopeSpans scope_spans = 2; }
message Resource { repeated KeyValue attributes = 1; }
message ScopeSpans { Scope scope = 1; repeated Span spans = 2; }
message Scope { string name = 1; string version = 2; }
message Span {
  bytes trace_id = 1; bytes span_id = 2; string trace_state = 3; bytes parent_span_id = 4;
  string name = 5; Kind kind = 6; fixed64 start_time_unix_nano = 7; fixed64 end_time_unix_nano = 8;
  repeated KeyValue attributes = 9; repeated Event events = 11; Status status = 15;
}
message Event { fixed64 time_unix_nano = 1; string name = 2; repeated KeyValue attributes = 3; }
message Status { string message = 2; Code code = 3; }
message KeyValue { string key = 1; AnyValue value = 2; }
message AnyValue { oneof value { string string_value = 1; int64 int_value = 3; } }
enum Kind { UNSPECIFIED = 0; INTERNAL = 1; SERVER = 2; }
enum Code { UNSET = 0; OK = 1; ERROR = 2; }`
const schema = protobuf.parse(SCHEMA).root.lookupType('ExportTraceServiceRequest')

type Attributes = Readonly<Record<string, string | number>>
type KeyValues = readonly {
  readonly key: string
  readonly value: { readonly stringValue?: string; readonly intValue?: string }
}[]
interface Exported {
  readonly resourceSpans: readonly {
    readonly resource: { readonly attributes: KeyValues }
    readonly scopeSpans: readonly {
      readonly scope: { readonly name: string }
      readonly spans: readonly {
        readonly traceId: Buffer
        readonly spanId: Buffer
        readonly parentSpanId?: Buffer
        readonly traceState?: string
        readonly name: string
        readonly kind: string
        readonly startTimeUnixNano: string
        readonly endTimeUnixNano: string
        readonly attributes: KeyValues
        readonly events: readonly { readonly name: string; readonly attributes: KeyValues }[]
        readonly status?: { readonly code?: string; readonly message?: string }
      }[]
    }[]
  }[]
}

const attributesOf = (given: KeyValues): Attributes =>
  Object.fromEntries(
    given.map(({ key, value }) => [key, value.stringValue ?? Number(value.intValue)]),
  )

function spansOf(bytes: Uint8Array) {
  const options = { longs: String, enums: String, bytes: Buffer, arrays: true }
  const { resourceSpans } = schema.toObject(schema.decode(bytes), options) as Exported
  return resourceSpans.flatMap(({ resource, scopeSpans }) =>
    scopeSpans.flatMap(({ scope, spans }) =>
      spans.map((span) => ({
        resource: attributesOf(resource.attributes),
        scope: scope.name,
        traceId: span.traceId.toString('hex'),
        spanId: span.spanId.toString('hex'),
        parentSpanId: span.parentSpanId?.toString('hex') ?? '',
        traceState: span.traceState ?? '',
        name: span.name,
        kind: span.kind,
        startNs: BigInt(span.startTimeUnixNano),
        endNs: BigInt(span.endTimeUnixNano),
        attributes: attributesOf(span.attributes),
        events: span.events.map(({ name, attributes }) => ({
          name,
          attributes: attributesOf(attributes),
        })),
        status: span.status ?? {},
      })),
    ),
  )
}

/** A span as a collector got it; ids in hexadecimal. */
export type CollectedSpan = ReturnType<typeof spansOf>[number]

/**
 * A trace collector on a free port, built from packages that the server does not use for tracing.
 */
export async function startTraceCollector() {
  const server = new Server()
  const spans: CollectedSpan[] = []
  let onSpans = (): void => undefined
  const asIs = (value: Buffer): Buffer => value
  const Export = {
    path: '/opentelemetry.proto.collector.trace.v1.TraceService/Export',
    requestStream: false,
    responseStream: false,
    requestSerialize: asIs,
    requestDeserialize: asIs,
    responseSerialize: asIs,
    responseDeserialize: asIs,
  }
  server.addService(
    { Export },
    {
      Export: (
        call: { readonly request: Buffer },
        answer: (error: null, response: Buffer) => void,
      ) => {
        spans.push(...spansOf(call.request))
        onSpans()
        answer(null, Buffer.alloc(0))
      },
    },
  )
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    ),
  )
  return {
    address: `127.0.0.1:${port}`,
    spans,
    /** Resolves once `isThere` is true of the received spans. */
    until: (isThere: (spans: readonly CollectedSpan[]) => boolean) =>
      new Promise<void>((resolve) => {
        onSpans = () => {
          if (isThere(spans)) resolve()
        }
        onSpans()
      }),
    stop: () => server.forceShutdown(),
  }
}
