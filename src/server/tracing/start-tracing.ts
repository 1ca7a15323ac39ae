import type { Metrics } from '../../api/ops/metrics.js'
import { failureText } from '../../base/failure-text.js'
import { PROJECT_VERSION } from '../../base/version.js'
import { NetworkChannel } from '../../client/transport/network-channel.js'
import { tlsDialer } from '../../client/transport/tls.js'
import type { TracingConfig } from '../../config/server-config.js'
import type { Clock } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import type { RpcMethod } from '../../ports/rpc.js'
import type { RequestTracer } from '../../ports/tracing.js'
import { exporterSettings } from './exporter-settings.js'
import { RequestSpans } from './request-spans.js'
import { SpanExporter } from './span-exporter.js'
import { tracedMethods } from './traced-methods.js'

const CONNECT_TIMEOUT_MS = 10_000
const RESPONSE_BYTES_MAX = 1 << 20

/** Distributed tracing of this member's calls. */
export interface Tracing {
  readonly tracer: RequestTracer
  /** Wraps the methods so that each sampled call gets a span. */
  readonly traced: (methods: readonly RpcMethod[]) => RpcMethod[]
  /** Flushes the remaining spans, for at most a second. */
  readonly close: () => Promise<void>
}

/**
 * Starts exporting traces to the collector from `config` or from the OTEL_* variables. Throws if
 * its address is invalid or a certificate cannot be read.
 */
export function startTracing(
  config: TracingConfig,
  parts: { readonly clock: Clock; readonly log: Log; readonly metrics: Metrics },
): Tracing {
  const { samplesPerMillion } = config
  const { clock, log, metrics } = parts
  const { endpoint, tls, headers, isCompressed, batching, resource } = exporterSettings(
    ...([config, process.env, log] as const),
  )
  const dialer = tls && tlsDialer(tls)
  const channel = new NetworkChannel([endpoint], {
    connectionTo: () => ({
      tls: dialer,
      attemptTimeoutMs: CONNECT_TIMEOUT_MS,
      keepAliveTimeMs: 0,
      keepAliveWhenIdle: false,
      keepAliveTimeoutMs: 0,
    }),
    requestBytesMax: Number.POSITIVE_INFINITY,
    responseBytesMax: RESPONSE_BYTES_MAX,
    isCompressed,
  })
  const exporter = new SpanExporter({
    channel,
    headers,
    batching,
    resource,
    scope: { name: 'etcd-server', version: PROJECT_VERSION },
    onOutcome: (outcome, count) => metrics.add('etcd_server_trace_spans_total', count, { outcome }),
    onFailure: (error) =>
      log.warn('failed to export traces', { endpoint: endpoint.name, error: failureText(error) }),
  })
  const spans = new RequestSpans({
    clock,
    perMillion: samplesPerMillion,
    export: (span) => exporter.add(span),
  })
  log.debug('distributed tracing enabled', {
    address: endpoint.name,
    'service-name': resource['service.name'],
    'service-instance-id': resource['service.instance.id'] ?? '',
    'sampling-rate': samplesPerMillion,
  })
  return {
    tracer: spans,
    traced: (methods) => tracedMethods(methods, spans),
    close: async () => {
      await exporter.close()
      channel.close()
    },
  }
}
