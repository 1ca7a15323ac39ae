// Goal: the trace exporter is configured by etcd's flags, falling back to the OpenTelemetry
// environment variables. Method: check the settings that flags and variables produce.
import { expect, test } from 'vitest'
import { exporterSettings } from '../../../src/server/tracing/exporter-settings.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

const SILENT = { address: undefined, serviceName: undefined, instanceId: '', samplesPerMillion: 0 }

function settingsOf(variables: Readonly<Record<string, string>>, flags = {}) {
  const log = new MemoryLog()
  const env = Object.fromEntries(
    Object.entries(variables).map(([name, value]) => [`OTEL_${name}`, value]),
  )
  const settings = exporterSettings({ ...SILENT, ...flags }, env, log)
  return { ...settings, ignored: log.lines.map(({ fields }) => fields.variable) }
}

test('spans go to localhost:4317 by default, as in etcd', () => {
  expect(settingsOf({})).toMatchObject({
    endpoint: { address: { host: 'localhost', port: 4317 } },
    tls: undefined,
    headers: {},
    isCompressed: false,
    ignored: [],
    batching: { queueMax: 2048, batchMax: 512, delayMs: 5000, timeoutMs: 10_000 },
    resource: { 'service.name': 'etcd' },
  })
})

test.each([
  ['http://c.test:1', undefined, 'c.test', 1, false],
  ['c.test', undefined, 'c.test', 4317, false],
  ['https://c.test/', undefined, 'c.test', 443, true],
  ['http://c.test:1', 'd.test:2', 'd.test', 2, false],
])('resolves the endpoint from the variable %s and the flag %s', (variable, address, host, port, isTls) => {
  const { endpoint, tls } = settingsOf({ EXPORTER_OTLP_ENDPOINT: variable }, { address })
  expect([endpoint.address, tls !== undefined]).toEqual([{ host, port }, isTls])
})

test('a certificate enables TLS, unless the endpoint is an http URL', () => {
  const CA = { EXPORTER_OTLP_CERTIFICATE: '/ca' }
  expect(settingsOf(CA, { address: 'c.test:1' }).tls).toMatchObject({ caFile: '/ca' })
  expect(settingsOf({ ...CA, EXPORTER_OTLP_ENDPOINT: 'http://c.test:1' }).tls).toBeUndefined()
})

test('trace-specific variables take precedence over generic ones', () => {
  const settings = settingsOf({
    EXPORTER_OTLP_HEADERS: 'a=b',
    EXPORTER_OTLP_TRACES_HEADERS: 'X-Key=one%20two=, y=3',
    EXPORTER_OTLP_TIMEOUT: '5',
    EXPORTER_OTLP_TRACES_TIMEOUT: '7',
    EXPORTER_OTLP_COMPRESSION: 'gzip',
    BSP_SCHEDULE_DELAY: '9',
  })
  expect(settings).toMatchObject({ isCompressed: true, batching: { timeoutMs: 7, delayMs: 9 } })
  expect(settings.headers).toEqual({ 'x-key': 'one two=', y: '3' })
})

test('flags take precedence over variables for the service name', () => {
  const variables = { RESOURCE_ATTRIBUTES: 'service.name=a,zone=b%2C', SERVICE_NAME: 'c' }
  expect(settingsOf(variables).resource).toEqual({ 'service.name': 'c', zone: 'b,' })
  const flags = { serviceName: 'd', instanceId: 'e' }
  expect(settingsOf(variables, flags).resource).toEqual({
    'service.name': 'd',
    zone: 'b,',
    'service.instance.id': 'e',
  })
})

test('invalid variables are reported and ignored, but an invalid endpoint fails startup', () => {
  const { ignored } = settingsOf({
    EXPORTER_OTLP_TIMEOUT: '1s',
    EXPORTER_OTLP_HEADERS: 'a b=c,d',
    RESOURCE_ATTRIBUTES: 'x=%',
    EXPORTER_OTLP_PROTOCOL: 'http/protobuf',
    EXPORTER_OTLP_COMPRESSION: 'zstd',
  })
  expect(ignored.sort()).toEqual([
    ...['OTEL_EXPORTER_OTLP_COMPRESSION', 'OTEL_EXPORTER_OTLP_HEADERS'],
    ...['OTEL_EXPORTER_OTLP_HEADERS', 'OTEL_EXPORTER_OTLP_PROTOCOL'],
    ...['OTEL_EXPORTER_OTLP_TIMEOUT', 'OTEL_RESOURCE_ATTRIBUTES'],
  ])
  expect(() => settingsOf({}, { address: 'x' })).toThrow('--distributed-tracing-address')
  const endpoint = { EXPORTER_OTLP_ENDPOINT: 'ftp://x:1' }
  expect(() => settingsOf(endpoint)).toThrow('OTEL_EXPORTER_OTLP_ENDPOINT')
})
