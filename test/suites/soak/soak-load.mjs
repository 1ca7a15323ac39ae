/** The mixed load of the soak test. Its rate is fixed, and its live data has a constant size. */
import { createHash, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { Agent, request as httpsRequest } from 'node:https'
import { text } from 'node:stream/consumers'
import { DIST_ARGUMENT, moduleLoader } from '../../../bench/lib/built-modules.mjs'
import { createRandom, testSeed } from '../../support/test-seed.mjs'

const load = moduleLoader(DIST_ARGUMENT.default)
const { EtcdClient } = await load('client/client.js')
export const { METHODS } = await load('client/methods.js')

const STABLE_KEYS = 2000
/** Keys that are created under a new name and deleted later, as Kubernetes does with pods. */
const TRANSIENT_KEYS = 500
const V2_KEYS = 100
const OPTIONS = { timeoutMs: 10_000 }
export const draw = createRandom(testSeed())
const noise = createHash('shake256', { outputLength: 1024 ** 2 })
  .update(String(testSeed()))
  .digest()

const randomValue = (bytes) => noise.subarray(draw(noise.length - bytes)).subarray(0, bytes)
const stableKey = (number = draw(STABLE_KEYS)) => Buffer.from(`stable/${number}`)
const prefix = (name) => ({ key: Buffer.from(`${name}/`), rangeEnd: Buffer.from(`${name}0`) })

export const ROOT = { user: 'root', password: randomUUID() }
/** The load runs without the root role, so that each request is checked against permissions. */
export const APP = { user: 'app', password: randomUUID() }

/** The members are on loopback, and sign their own certificates. */
export const connectTo = (urls, account) =>
  new EtcdClient({ endpoints: urls, tls: { skipVerify: true }, ...account })
const agent = new Agent({ keepAlive: true, timeout: 5000, rejectUnauthorized: false })

/** Resolves to the body of the response. Rejects with an error that has the HTTP `status`. */
export async function httpsCall(url, { method = 'GET', headers, body } = {}) {
  const signal = AbortSignal.timeout(OPTIONS.timeoutMs)
  const request = httpsRequest(url, { agent, method, headers, signal })
  // `once` and `text` report the errors.
  request.on('error', () => undefined).end(body)
  const [response] = await once(request, 'response')
  const [status, received] = [response.statusCode, await text(response)]
  if (status < 300) return received
  throw Object.assign(new Error(`status ${status}`), { status })
}

/** Creates both users, and enables authentication. */
export async function enableAuth(url) {
  const client = connectTo([url])
  const call = (method, request) => client.call(method, request, OPTIONS)
  for (const { user, password } of [ROOT, APP]) {
    await call(METHODS.roleAdd, { name: user })
    await call(METHODS.userAdd, { name: user, password })
    await call(METHODS.userGrantRole, { user, role: user })
  }
  const perm = { permType: 'READWRITE', key: Buffer.from('a'), rangeEnd: Buffer.from('z') }
  await call(METHODS.roleGrantPermission, { name: APP.user, perm })
  await call(METHODS.authEnable, {})
  await client.close()
}

/** Reads one of the keys that the load changes most. */
export const readStable = (client) => client.call(METHODS.range, { key: stableKey() }, OPTIONS)

/** Watches the keys that the load changes most, until `signal` is aborted. */
export async function watchUntil(client, signal, onEvents) {
  for await (const { events } of client.watch(prefix('stable'), { signal })) onEvents(events)
}

/**
 * `client` stays connected to `url`, the member that is never disturbed. `urls` are all members.
 * Returns the kinds of requests, each with its rate per second and a function that sends one.
 */
export async function prepareLoad({ client, url, urls }) {
  const call = (method, request) => client.call(method, request, OPTIONS)
  for (let from = 0; from < STABLE_KEYS; from += 50) {
    const keys = Array.from({ length: 50 }, (_, at) => stableKey(from + at))
    await Promise.all(keys.map((key) => call(METHODS.put, { key, value: randomValue(2000) })))
  }
  const rotation = () => urls.map((_, at) => urls[(at + turn) % urls.length])
  let turn = 0
  let created = 0
  const transientKey = (number) => Buffer.from(`transient/${number}`)

  /** A new connection to any member, which watches until the first event. */
  async function watchOnce() {
    turn += 1
    const own = connectTo(rotation(), APP)
    try {
      const signal = AbortSignal.timeout(OPTIONS.timeoutMs)
      for await (const { events } of own.watch(prefix('stable'), { signal })) {
        if (events.length > 0) return
      }
    } finally {
      await own.close()
    }
  }

  async function replaceTransientKey() {
    created += 1
    const requestPut = { key: transientKey(created), value: randomValue(1000) }
    const requestDeleteRange = { key: transientKey(created - TRANSIENT_KEYS) }
    await call(METHODS.txn, { success: [{ requestPut }, { requestDeleteRange }] })
  }

  /** Half of the leases are revoked, and the others expire. */
  async function useLease() {
    const { ID } = await call(METHODS.leaseGrant, { TTL: 15 })
    await call(METHODS.put, { key: Buffer.from(`leased/${ID}`), lease: ID })
    await client.keepAliveOnce(ID, { signal: AbortSignal.timeout(OPTIONS.timeoutMs) })
    if (draw(2) === 0) await call(METHODS.leaseRevoke, { ID })
  }

  const login = () => call(METHODS.authenticate, { name: APP.user, password: APP.password })
  let { token } = await login()

  async function overGateway(path, body) {
    try {
      await httpsCall(url + path, { method: 'POST', headers: { authorization: token }, body })
    } catch (error) {
      if (error.status === 401) token = (await login()).token
      throw error
    }
  }

  const asRoot = { authorization: `Basic ${btoa(`${ROOT.user}:${ROOT.password}`)}` }

  function putV2(path) {
    const headers = { ...asRoot, 'content-type': 'application/x-www-form-urlencoded' }
    const form = new URLSearchParams({ value: randomValue(200).toString('base64') })
    return httpsCall(url + path, { method: 'PUT', headers, body: `${form}` })
  }

  const large = () => ({ key: Buffer.from(`large/${draw(4)}`), value: randomValue(500_000) })
  const gateway = () => JSON.stringify({ key: stableKey().toString('base64') })
  const v2Path = () => `/v2/keys/stable/${draw(V2_KEYS)}`
  const gatewayList = JSON.stringify({
    key: btoa('stable/10'),
    range_end: btoa('stable/11'),
    limit: 6,
  })
  const gatewayPut = () => JSON.stringify({ key: btoa('gateway'), value: btoa(`${created}`) })
  for (let at = 0; at < V2_KEYS; at++) await putV2(`/v2/keys/stable/${at}`)
  return {
    put: [40, () => call(METHODS.put, { key: stableKey(), value: randomValue(2000) })],
    get: [40, () => readStable(client)],
    txn: [20, replaceTransientKey],
    list: [1, () => call(METHODS.range, prefix('transient'))],
    largePut: [0.3, () => call(METHODS.put, large())],
    lease: [2, useLease],
    watch: [1, watchOnce],
    gateway: [3, () => overGateway('/v3/kv/range', gateway())],
    gatewayList: [20, () => overGateway('/v3/kv/range', gatewayList)],
    gatewayPut: [2, () => overGateway('/v3/kv/put', gatewayPut())],
    v2Put: [2, () => putV2(v2Path())],
    v2Get: [2, () => httpsCall(url + v2Path(), { headers: asRoot })],
    v2List: [0.5, () => httpsCall(`${url}/v2/keys/stable`, { headers: asRoot })],
    metrics: [0.1, () => httpsCall(`${url}/metrics`)],
  }
}
