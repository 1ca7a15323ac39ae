import type { FlagRow } from './flag-definition.js'

/** Profiling and metrics. */
export const monitoringFlags = [
  {
    name: 'enable-pprof',
    kind: 'boolean',
    since: '2.3',
    help: "Serve profiles in Go's pprof format under /debug/pprof.",
  },
  {
    name: 'metrics',
    kind: 'text',
    default: 'basic',
    since: '3.4',
    help: "Detail of the metrics: 'basic', or 'extensive' with histograms per gRPC method.",
  },
  {
    name: 'listen-metrics-urls',
    kind: 'urls',
    since: '3.4',
    help: 'Additional URLs to listen on for /metrics and the health checks.',
  },
] as const satisfies readonly FlagRow[]

export const loggingFlags = [
  {
    name: 'logger',
    kind: 'text',
    default: 'zap',
    since: '3.4',
    help: "Logger to use. Only 'zap' (structured logging) is supported.",
  },
  {
    name: 'log-outputs',
    kind: 'set',
    default: 'default',
    since: '3.4',
    yamlList: true,
    older: ['log-output'],
    help: "Comma-separated log targets: 'default' or 'stderr', 'stdout', or file paths.",
  },
  {
    name: 'log-level',
    kind: 'text',
    default: 'info',
    since: '3.4',
    help: 'Minimum level to log: debug, info, warn, error, panic or fatal.',
  },
  {
    name: 'log-format',
    kind: 'text',
    default: 'json',
    since: '3.6',
    help: "Log format: 'json' or 'console'.",
  },
  {
    name: 'enable-log-rotation',
    kind: 'boolean',
    since: '3.5',
    help: 'Rotate the log file. --log-outputs must name exactly one file.',
  },
  {
    name: 'log-rotation-config-json',
    kind: 'text',
    default:
      '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
    since: '3.5',
    help: 'Log rotation settings: size in megabytes, age in days, file count, local time, gzip.',
  },
  {
    name: 'warning-unary-request-duration',
    kind: 'duration',
    default: '300ms',
    since: '3.6',
    older: ['experimental-warning-unary-request-duration'],
    help: 'Log a warning when a unary request takes longer than this.',
  },
] as const satisfies readonly FlagRow[]

export const tracingFlags = [
  {
    name: 'enable-distributed-tracing',
    kind: 'boolean',
    since: '3.6',
    older: ['experimental-enable-distributed-tracing'],
    help: 'Export traces over OpenTelemetry.',
  },
  {
    name: 'distributed-tracing-address',
    kind: 'text',
    default: 'localhost:4317',
    since: '3.6',
    older: ['experimental-distributed-tracing-address'],
    help: 'Address of the trace collector.',
  },
  {
    name: 'distributed-tracing-service-name',
    kind: 'text',
    default: 'etcd',
    since: '3.6',
    older: ['experimental-distributed-tracing-service-name'],
    help: 'Service name in traces; the same on all members.',
  },
  {
    name: 'distributed-tracing-instance-id',
    kind: 'text',
    since: '3.6',
    older: ['experimental-distributed-tracing-instance-id'],
    help: 'Instance id in traces; different on each member.',
  },
  {
    name: 'distributed-tracing-sampling-rate',
    kind: 'integer',
    default: '0',
    since: '3.6',
    older: ['experimental-distributed-tracing-sampling-rate'],
    help: 'Number of requests to sample per million.',
  },
] as const satisfies readonly FlagRow[]
