/** The exporter's settings: etcd's flags first, then the standard OTEL_* environment variables. */
import { failureText } from '../../base/failure-text.js'
import { type Endpoint, parseEndpoint } from '../../client/transport/endpoint.js'
import type { ClientTls } from '../../client/transport/tls.js'
import type { TracingConfig } from '../../config/server-config.js'
import type { Log } from '../../ports/log.js'
import type { Attributes } from '../../wire/otlp.js'
import { DEFAULT_BATCHING, type SpanBatching } from './span-exporter.js'

const FLAG = '--distributed-tracing-address'
const DEFAULT_ADDRESS = 'localhost:4317'
const DEFAULT_SERVICE = 'etcd'
/** Default ports: that of a collector, and that of a TLS proxy in front of one. */
const [PORT, TLS_PORT] = [4317, 443]
/** A valid header name (RFC 9110 5.6.2). */
const HEADER_NAME = /^[\w!#$%&'*+\-.^`|~]+$/
/** Upper limit of numeric variables, in spans or ms. */
const NUMBER_MAX = 1_000_000

type Environment = Readonly<Record<string, string | undefined>>

interface ExporterSettings {
  readonly endpoint: Endpoint
  /** Undefined means plaintext, which etcd uses without a certificate. */
  readonly tls: ClientTls | undefined
  /** Sent with each batch. */
  readonly headers: Readonly<Record<string, string>>
  readonly isCompressed: boolean
  readonly batching: SpanBatching
  /** The resource attributes. */
  readonly resource: Attributes
}

class Variables {
  readonly #env: Environment
  readonly #log: Pick<Log, 'warn'>

  constructor(env: Environment, log: Pick<Log, 'warn'>) {
    this.#env = env
    this.#log = log
  }

  /**
   * Reads an exporter variable. The one specific to traces takes precedence over the general one.
   */
  ofExporter(name: string): string {
    return this.text(`OTEL_EXPORTER_OTLP_TRACES_${name}`) || this.text(`OTEL_EXPORTER_OTLP_${name}`)
  }

  text(name: string): string {
    return this.#env[name]?.trim() ?? ''
  }

  number(name: string, text: string, usual: number): number {
    if (text === '') return usual
    const value = /^\d+$/.test(text) ? Number(text) : 0
    if (value > 0 && value <= NUMBER_MAX) return value
    this.ignore(
      name,
      `expected a whole number from 1 to ${NUMBER_MAX}, got ${JSON.stringify(text)}`,
    )
    return usual
  }

  /** Other programs may read the same variables, so an invalid one does not fail startup. */
  ignore(name: string, reason: string): void {
    this.#log.warn('ignored an invalid OpenTelemetry variable', { variable: name, error: reason })
  }

  /**
   * Parses `name=value,name=value` with percent-encoded values. They may be secret: none is logged.
   */
  pairs(name: string, text: string): [string, string][] {
    return text
      .split(',')
      .filter((pair) => pair.trim() !== '')
      .flatMap((pair) => {
        const at = pair.indexOf('=')
        const key = pair.slice(0, Math.max(0, at)).trim()
        const value = decoded(pair.slice(at + 1))
        if (key !== '' && value !== undefined) return [[key, value.trim()] as [string, string]]
        this.ignore(name, 'expected name=value with percent-encoded values')
        return []
      })
  }
}

function decoded(text: string): string | undefined {
  try {
    return decodeURIComponent(text)
  } catch {
    return undefined
  }
}

/** Throws if the address is invalid. */
export function exporterSettings(
  config: TracingConfig,
  env: Environment,
  log: Pick<Log, 'warn'>,
): ExporterSettings {
  const variables = new Variables(env, log)
  const endpoint = endpointOf(config.address, variables.ofExporter('ENDPOINT'))
  const protocol = variables.ofExporter('PROTOCOL')
  if (protocol !== '' && protocol !== 'grpc')
    variables.ignore('OTEL_EXPORTER_OTLP_PROTOCOL', 'traces are sent by gRPC only')
  const compression = variables.ofExporter('COMPRESSION')
  if (compression !== '' && compression !== 'gzip' && compression !== 'none')
    variables.ignore('OTEL_EXPORTER_OTLP_COMPRESSION', 'expected gzip or none')
  return {
    endpoint,
    tls: tlsOf(endpoint, variables),
    headers: headersOf(variables),
    isCompressed: compression === 'gzip',
    batching: batchingOf(variables),
    resource: resourceOf(config, variables),
  }
}

function endpointOf(ofFlag: string | undefined, ofVariable: string): Endpoint {
  const isOfFlag = ofFlag !== undefined || ofVariable === ''
  const text = isOfFlag ? (ofFlag ?? DEFAULT_ADDRESS) : withPort(ofVariable)
  try {
    return parseEndpoint(text)
  } catch (error) {
    const name = isOfFlag ? FLAG : 'OTEL_EXPORTER_OTLP_ENDPOINT'
    throw new Error(`${name}: ${failureText(error)}`, { cause: error })
  }
}

function withPort(text: string): string {
  const [, scheme = '', host = ''] = /^(https?:\/\/)?([^/]*)/i.exec(text) ?? []
  if (/^unix/.test(text) || /:\d+$/.test(host)) return text
  return `${scheme}${host}:${scheme.toLowerCase() === 'https://' ? TLS_PORT : PORT}`
}

/** The address's scheme decides. Without a scheme, a configured certificate enables TLS. */
function tlsOf({ isTls }: Endpoint, variables: Variables): ClientTls | undefined {
  const [caFile, certFile, keyFile] = ['CERTIFICATE', 'CLIENT_CERTIFICATE', 'CLIENT_KEY'].map(
    (name) => variables.ofExporter(name) || undefined,
  )
  const isAsked = isTls ?? (caFile !== undefined || certFile !== undefined)
  return isAsked ? { caFile, certFile, keyFile } : undefined
}

function headersOf(variables: Variables): Readonly<Record<string, string>> {
  const name = 'OTEL_EXPORTER_OTLP_HEADERS'
  const pairs = variables.pairs(name, variables.ofExporter('HEADERS')).filter(([key]) => {
    if (HEADER_NAME.test(key)) return true
    variables.ignore(name, 'expected valid header names')
    return false
  })
  return Object.fromEntries(pairs.map(([key, value]) => [key.toLowerCase(), value]))
}

function batchingOf(variables: Variables): SpanBatching {
  const { queueMax, batchMax, delayMs, timeoutMs } = DEFAULT_BATCHING
  const number = (name: string, fallback: number): number =>
    variables.number(name, variables.text(name), fallback)
  const waiting = number('OTEL_BSP_MAX_QUEUE_SIZE', queueMax)
  return {
    queueMax: waiting,
    batchMax: Math.min(waiting, number('OTEL_BSP_MAX_EXPORT_BATCH_SIZE', batchMax)),
    delayMs: number('OTEL_BSP_SCHEDULE_DELAY', delayMs),
    timeoutMs: variables.number(
      'OTEL_EXPORTER_OTLP_TIMEOUT',
      variables.ofExporter('TIMEOUT'),
      timeoutMs,
    ),
  }
}

function resourceOf({ serviceName, instanceId }: TracingConfig, variables: Variables): Attributes {
  const name = 'OTEL_RESOURCE_ATTRIBUTES'
  const given = Object.fromEntries(variables.pairs(name, variables.text(name)))
  const named = variables.text('OTEL_SERVICE_NAME') || given['service.name'] || DEFAULT_SERVICE
  return {
    ...given,
    'service.name': serviceName ?? named,
    ...(instanceId === '' ? {} : { 'service.instance.id': instanceId }),
  }
}
