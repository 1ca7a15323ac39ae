// Goal: the console is served with headers that let a browser run no other code. Method: requests
// to its routes, with fixture files.
import { createHash } from 'node:crypto'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { type FastifyInstance, fastify, type InjectOptions } from 'fastify'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { ConsolePage } from '../../../src/api/console/console-page.js'
import { registerConsoleRoutes } from '../../../src/api/console/console-routes.js'

const directory = resolve(import.meta.dirname, '../../../.tmp/console-page')
const STYLE = 'p { color: red }\n'
const PAGE = `<!doctype html><style>${STYLE}</style>`
let app: FastifyInstance

beforeAll(() => {
  mkdirSync(directory, { recursive: true })
  writeFileSync(`${directory}/index.html`, PAGE)
  writeFileSync(`${directory}/console.js`, 'start()')
  writeFileSync(`${directory}/secret`, 'secret')
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))
beforeEach(() => {
  app = fastify()
  registerConsoleRoutes(
    app,
    { consoleStatus: () => ({ isLearner: false, voters: [] }) },
    new ConsolePage(directory),
  )
})
afterEach(() => app.close())

const ask = (request: InjectOptions | string) => app.inject(request)

test('the content security policy allows only the console script, and forbids framing', async () => {
  const { statusCode, body, headers } = await ask('/console/')
  expect([statusCode, body]).toEqual([200, PAGE])
  expect(headers).toMatchObject({
    'content-type': 'text/html; charset=utf-8',
    'x-frame-options': 'DENY',
    'x-content-type-options': 'nosniff',
  })
  const policy = String(headers['content-security-policy'])
  expect(policy).toContain("default-src 'none'; script-src 'self'")
  expect(policy).toContain("frame-ancestors 'none'")
  expect(policy).not.toContain('unsafe')
  const digest = createHash('sha256').update(STYLE).digest('base64')
  expect(policy).toContain(`style-src 'sha256-${digest}';`)
})

test('a file is sent gzipped, and a matching ETag gets 304', async () => {
  const packed = await ask({
    url: '/console/console.js',
    headers: { 'accept-encoding': 'gzip, br' },
  })
  expect(gunzipSync(packed.rawPayload).toString()).toBe('start()')
  const tag = String(packed.headers.etag)
  const again = await ask({ url: '/console/console.js', headers: { 'if-none-match': tag } })
  expect([again.statusCode, again.body]).toEqual([304, ''])
})

test('other paths get 404, and POST gets 405', async () => {
  for (const name of ['secret', '../secret', '%2e%2e/secret', 'constructor', 'console.css/']) {
    expect((await ask(`/console/${name}`)).statusCode, name).toBe(404)
  }
  expect((await ask({ method: 'POST', url: '/console/' })).statusCode).toBe(405)
})

test('/console redirects to /console/ with a relative URL, which works behind a proxy', async () => {
  const { statusCode, headers } = await ask('/console')
  expect([statusCode, headers.location]).toEqual([301, 'console/'])
})
