// Goal: the health, version and metrics endpoints and access control respond as in etcd. Method:
// fastify's inject with a fake member; the texts were recorded from etcd.
import { once } from 'node:events'
import { type RequestOptions, request as sendRequest } from 'node:http'
import { text } from 'node:stream/consumers'
import { gunzipSync } from 'node:zlib'
import fastify, { type FastifyInstance, type InjectOptions } from 'fastify'
import { beforeEach, describe, expect, test } from 'vitest'
import { registerFrontPage } from '../../../src/api/ops/front-page.js'
import type { AlarmKind } from '../../../src/api/ops/health-checks.js'
import {
  type OpsSource,
  registerHealthRoutes,
  registerInfoRoutes,
  versionJson,
} from '../../../src/api/ops/ops-routes.js'
import { DaemonError, type ErrorCode } from '../../../src/base/errors.js'
import { AccessControl, type AccessRules } from '../../../src/net/http1/access-control.js'
import { MemorySocket } from '../../../src/net/http2/memory-socket.js'
import { guardedApp } from './guarded-app.js'

interface Switches {
  alarms: AlarmKind[]
  hasLeader: boolean
  isLearner: boolean
  state?: 'disk_stalled'
  failing: Partial<Record<'linearizable' | 'serializable', ErrorCode>>
  checked: boolean[]
  reasons: unknown[]
  checks: string[]
}

let member: Switches
let app: FastifyInstance

const source: OpsSource = {
  serverVersion: '3.7.4',
  clusterVersion: () => '3.7.0',
  storageVersion: () => '3.7.0',
  activeAlarms: () => member.alarms,
  healthState: () => member.state ?? 'healthy',
  hasLeader: () => member.hasLeader,
  isLearner: () => member.isLearner,
  probeRead: async (kind) => {
    const code = member.failing[kind]
    if (code !== undefined) throw new DaemonError(code)
  },
  metricsText: async () => '# nothing\n',
  debugVars: () => ({ 'raft.status': { id: '1' } }),
  consoleStatus: () => ({ isLearner: member.isLearner, voters: [] }),
  onHealthChecked: (isHealthy) => member.checked.push(isHealthy),
  onUnhealthy: (line, fields) => member.reasons.push([line, fields]),
  onChecked: (page, check, isHealthy) => member.checks.push(`${page} ${check} ${isHealthy}`),
}

beforeEach(() => {
  member = {
    alarms: [],
    hasLeader: true,
    isLearner: false,
    failing: {},
    checked: [],
    reasons: [],
    checks: [],
  }
  app = fastify()
  registerHealthRoutes(app, source)
  registerInfoRoutes(app, source)
})

async function ask(
  request: InjectOptions | string,
): Promise<{ status: number; body: string; headers: Readonly<Record<string, unknown>> }> {
  const { statusCode, body, headers } = await app.inject(request)
  return { status: statusCode, body, headers }
}

test('/ redirects a browser to the console, and is 404 for other clients', async () => {
  registerFrontPage(app, source, { hasGateway: true, hasConsole: true, hasV2: false })
  expect(await ask({ url: '/', headers: { accept: 'text/html,*/*;q=0.8' } })).toMatchObject({
    status: 302,
    headers: { location: 'console/', vary: 'Accept' },
  })
  expect(await ask({ url: '/', headers: { accept: '*/*' } })).toMatchObject({ status: 404 })
})

test('/ lists the HTTP endpoints for a browser if the console is disabled', async () => {
  registerFrontPage(app, source, { hasGateway: true, hasConsole: false, hasV2: false })
  const page = await ask({ url: '/', headers: { accept: 'text/html,*/*;q=0.8' } })
  expect(page).toMatchObject({
    status: 200,
    headers: { 'content-type': 'text/html; charset=utf-8' },
  })
  expect(page.body).toContain('reports itself as etcd 3.7.4')
  expect([...page.body.matchAll(/href="([^"]+)"/g)].map(([, path]) => path)).toEqual([
    ...['health', 'readyz?verbose', 'version', 'metrics', 'v3/openapi.json'],
  ])
  expect(await ask({ url: '/', headers: { accept: '*/*' } })).toMatchObject({ status: 404 })
})

test.each([
  ['gzip, deflate', 'gzip'],
  ['deflate, GZIP;q=0.5', 'gzip'],
  ['gzip;q=0, identity', undefined],
  ['', undefined],
])('/metrics honours Accept-Encoding %j', async (accepted, coding) => {
  const answer = await app.inject({ url: '/metrics', headers: { 'accept-encoding': accepted } })
  expect(answer.headers['content-encoding']).toBe(coding)
  const { rawPayload } = answer
  expect(String(coding === undefined ? rawPayload : gunzipSync(rawPayload))).toBe('# nothing\n')
})

describe('/health', () => {
  test('is true when a read works', async () => {
    expect(await ask('/health')).toMatchObject({
      status: 200,
      body: '{"health":"true","reason":""}',
      headers: { 'content-type': 'text/plain; charset=utf-8' },
    })
    expect(member.checked).toEqual([true])
  })

  test.each([
    'NOSPACE',
    'CORRUPT',
  ] as const)('is false under alarm %s, unless excluded', async (kind) => {
    member.alarms = [kind]
    expect(await ask('/health')).toMatchObject({
      status: 503,
      body: `{"health":"false","reason":"ALARM ${kind}"}\n`,
    })
    expect(await ask(`/health?exclude=${kind}`)).toMatchObject({ status: 200 })
    expect(await ask(`/health?exclude=NOSPACE&exclude=CORRUPT`)).toMatchObject({ status: 200 })
    expect(member.checked).toEqual([false, true, true])
    const line = 'serving /health false due to an alarm'
    expect(member.reasons).toEqual([[line, { alarm: kind }]])
  })

  test('is false without a leader, unless the check is serializable', async () => {
    member.hasLeader = false
    expect(await ask('/health')).toMatchObject({
      status: 503,
      body: '{"health":"false","reason":"RAFT NO LEADER"}\n',
    })
    expect(await ask('/health?serializable=true')).toMatchObject({ status: 200 })
    expect(member.reasons).toEqual([['serving /health false; no leader', undefined]])
  })

  test('reports the health state, which serializable checks ignore', async () => {
    member.state = 'disk_stalled'
    for (const path of ['/health', '/readyz'])
      expect(await ask(path)).toMatchObject({
        status: 503,
        body: expect.stringContaining('disk_stalled: a WAL write'),
      })
    for (const path of ['/health?serializable=true', '/livez'])
      expect((await ask(path)).status).toBe(200)
  })

  test('is false with the reason why a read failed', async () => {
    member.failing = { linearizable: 'TIMEOUT' }
    expect((await ask('/health')).body).toBe(
      '{"health":"false","reason":"RANGE ERROR:etcdserver: request timed out"}\n',
    )
    expect((await ask('/health?serializable=true')).status).toBe(200)
  })

  test('allows only GET', async () => {
    for (const method of ['PUT', 'POST', 'DELETE', 'HEAD'] as const) {
      expect(await ask({ method, url: '/health' })).toMatchObject({
        status: 405,
        headers: { allow: 'GET', 'x-content-type-options': 'nosniff' },
      })
    }
    expect((await ask({ method: 'PUT', url: '/health' })).body).toBe('Method Not Allowed\n')
  })
})

describe('/livez and /readyz', () => {
  test('return ok, and list each check with ?verbose', async () => {
    expect(await ask('/livez')).toMatchObject({ status: 200, body: 'ok\n' })
    expect((await ask('/livez?verbose')).body).toBe('[+]serializable_read ok\nok\n')
    expect((await ask('/readyz?verbose')).body).toBe(
      '[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n' +
        '[+]non_learner ok\nok\n',
    )
  })

  test('fail with a line for each check', async () => {
    member.failing = { linearizable: 'NO_LEADER' }
    member.alarms = ['CORRUPT', 'NOSPACE']
    member.isLearner = true
    expect(await ask('/readyz')).toMatchObject({
      status: 503,
      body:
        '[-]data_corruption failed: alarm activated: CORRUPT\n[+]serializable_read ok\n' +
        '[-]linearizable_read failed: etcdserver: no leader\n' +
        '[-]non_learner failed: not supported for learner\n',
    })
    expect(member.checks).toEqual([
      'readyz data_corruption false',
      'readyz serializable_read true',
      'readyz linearizable_read false',
      'readyz non_learner false',
    ])
    expect((await ask('/livez')).status).toBe(200)
    member.failing = { serializable: 'STOPPED' }
    expect((await ask('/livez')).status).toBe(503)
  })

  test('skip excluded checks, and ignore the NOSPACE alarm', async () => {
    member.failing = { linearizable: 'NO_LEADER' }
    member.alarms = ['NOSPACE']
    expect((await ask('/readyz?exclude=linearizable_read')).status).toBe(200)
    expect((await ask('/readyz?exclude=linearizable_read&exclude=non_learner')).body).toBe('ok\n')
  })

  test('have an endpoint for each check', async () => {
    member.isLearner = true
    expect(await ask('/readyz/non_learner')).toMatchObject({ status: 503 })
    expect(await ask('/readyz/linearizable_read')).toMatchObject({ status: 200, body: 'ok\n' })
    expect((await ask('/livez/serializable_read?verbose')).body).toContain('[+]serializable_read')
    expect((await ask('/livez/non_learner')).status).toBe(404)
    expect((await ask({ method: 'POST', url: '/livez' })).status).toBe(405)
  })
})

describe('other endpoints', () => {
  test('/version reports the server, cluster and storage versions', async () => {
    expect(await ask('/version')).toMatchObject({
      status: 200,
      body: '{"etcdserver":"3.7.4","etcdcluster":"3.7.0","storage":"3.7.0"}',
    })
    const versions = { clusterVersion: () => 'not_decided', storageVersion: () => '3.5.0' }
    expect(versionJson({ serverVersion: 'a', ...versions })).toBe(
      '{"etcdserver":"a","etcdcluster":"not_decided","storage":"3.5.0"}',
    )
  })

  test('/metrics is Prometheus text', async () => {
    expect(await ask('/metrics')).toMatchObject({
      body: '# nothing\n',
      headers: { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' },
    })
  })

  test('/debug/vars has the Raft status, but not the command line of an embedding program', async () => {
    const vars: unknown = JSON.parse((await ask('/debug/vars')).body)
    expect(vars).toMatchObject({ 'raft.status': { id: '1' } })
    expect(vars).toHaveProperty('cmdline', [])
  })
})

describe('access control', () => {
  let refused: string[]
  function guard(options: Partial<AccessRules>): void {
    refused = []
    const rules = { corsOrigins: ['*'], hostWhitelist: ['*'], ...options }
    app = guardedApp(
      new AccessControl(rules, { warn: (_, fields) => void refused.push(String(fields?.host)) }),
    )
    registerHealthRoutes(app, source)
  }
  const from = (headers: Record<string, string>): RequestOptions => ({ path: '/health', headers })

  /** Goes through the server, because fastify's inject would skip the access step. */
  async function ask(options: RequestOptions) {
    await app.ready()
    const { client, server } = MemorySocket.createPair({})
    app.server.emit('connection', server)
    const headers = { host: 'localhost', ...options.headers }
    const sent = sendRequest({
      ...options,
      headers,
      setHost: false,
      createConnection: () => client,
    })
    const [response] = await once(sent.end(), 'response')
    return { status: response.statusCode, headers: response.headers, body: await text(response) }
  }

  test('a program gets the headers for every origin if the CORS list is empty or contains *', async () => {
    for (const corsOrigins of [[], ['*'], ['http://a', '*']]) {
      guard({ corsOrigins })
      expect((await ask(from({}))).headers).toMatchObject({
        'access-control-allow-methods': 'POST, GET, OPTIONS, PUT, DELETE',
        'access-control-allow-origin': '*',
        'access-control-allow-headers': 'accept, content-type, authorization',
      })
    }
  })

  test('sends CORS headers only for an allowed origin', async () => {
    guard({ corsOrigins: ['http://a', 'http://b'] })
    const allowed = await ask(from({ origin: 'http://b' }))
    expect(allowed.headers['access-control-allow-origin']).toBe('http://b')
    for (const [headers, status] of [
      [{ origin: 'http://c' }, 403],
      [{}, 200],
    ] as const) {
      const answer = await ask({ path: '/metrics', headers })
      expect(answer.status).toBe(status)
      expect(answer.headers).not.toHaveProperty('access-control-allow-origin')
    }
  })

  test('responds to OPTIONS on any path with an empty 200', async () => {
    guard({})
    expect(await ask({ method: 'OPTIONS', path: '/health' })).toMatchObject({
      status: 200,
      body: '',
    })
    expect(await ask({ method: 'OPTIONS', path: '/none' })).toMatchObject({ status: 200, body: '' })
  })

  test('rejects a plaintext request for an unlisted host', async () => {
    guard({ hostWhitelist: ['localhost', '::1'] })
    const answer = await ask(from({ host: '127.0.0.1:2379' }))
    expect(answer.status).toBe(421)
    expect(answer.headers).toMatchObject({
      'content-type': 'text/plain; charset=utf-8',
      'x-content-type-options': 'nosniff',
      'content-length': '371',
    })
    expect(answer.headers).not.toHaveProperty('access-control-allow-origin')
    expect(answer.body).toBe(`
etcd received your request, but the Host header was unrecognized.

To fix this, choose one of the following options:
- Enable TLS, then any HTTPS request will be allowed.
- Add the hostname you want to use to the whitelist in settings.
  - e.g. etcd --host-whitelist "127.0.0.1"

This requirement has been added to help prevent "DNS Rebinding" attacks (CVE-2018-5702).

`)
    expect(refused).toEqual(['127.0.0.1'])
    expect((await ask(from({ host: 'localhost:2379' }))).status).toBe(200)
    expect((await ask(from({ host: '[::1]:2379' }))).status).toBe(200)
  })

  test('parses the host as Go does: without its port, with or without brackets', async () => {
    guard({ hostWhitelist: ['good.test', '::1'] })
    for (const host of ['good.test', 'good.test:', 'good.test:1', '::1', '[::1]', '[::1]:']) {
      expect(await ask(from({ host })), host).toMatchObject({ status: 200 })
    }
    for (const host of ['', 'good.test.', 'x::1', 'good.test:a']) {
      expect(await ask(from({ host })), host).toMatchObject({ status: 421 })
    }
  })

  /** The status line that one connection gets; `encrypted` = it came over TLS. */
  async function statusOver(encrypted: boolean, target: string, host: string): Promise<string> {
    await app.ready()
    const { client, server } = MemorySocket.createPair({ encrypted })
    app.server.emit('connection', server)
    client.write(`GET ${target} HTTP/1.1\r\nHost: ${host}\r\n\r\n`)
    const [bytes] = await once(client, 'data')
    client.destroy()
    return String(bytes).slice(9, 12)
  }

  test('prefers the host of an absolute target to the Host header', async () => {
    guard({ hostWhitelist: ['good.test'] })
    expect(await statusOver(false, 'http://evil.test/health', 'good.test')).toBe('421')
    expect(await statusOver(false, 'http://good.test@evil.test:1/health', 'good.test')).toBe('421')
    expect(await statusOver(false, 'http://good.test:2379/health', 'evil.test')).not.toBe('421')
  })

  test('checks the host only on plaintext connections', async () => {
    guard({ hostWhitelist: ['good.test'] })
    expect(await statusOver(true, '/health', 'evil.test')).toBe('200')
    expect(await statusOver(false, '/health', 'evil.test')).toBe('421')
  })

  test('skips the host check if all hosts are allowed', async () => {
    for (const hostWhitelist of [[], ['*']]) {
      guard({ hostWhitelist })
      expect((await ask(from({ host: 'evil' }))).status).toBe(200)
    }
  })
})
