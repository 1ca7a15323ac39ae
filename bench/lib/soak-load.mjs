/** The mixed load of the soak test. Its rate is fixed, and its live data has a constant size. */
import { randomBytes, randomInt } from 'node:crypto'
import { DIST_ARGUMENT, moduleLoader } from './built-modules.mjs'

const load = moduleLoader(DIST_ARGUMENT.default)
const { EtcdClient } = await load('client/client.js')
export const { METHODS } = await load('client/methods.js')

const STABLE_KEYS = 2000
/** Keys that are created under a new name and deleted later, as Kubernetes does with pods. */
const TRANSIENT_KEYS = 500
const V2_KEYS = 100
const OPTIONS = { timeoutMs: 10_000 }
const noise = randomBytes(1024 ** 2)

const randomValue = (bytes) => noise.subarray(randomInt(noise.length - bytes)).subarray(0, bytes)
const stableKey = (number = randomInt(STABLE_KEYS)) => Buffer.from(`stable/${number}`)
const prefix = (name) => ({ key: Buffer.from(`${name}/`), rangeEnd: Buffer.from(`${name}0`) })
export const connectTo = (urls) => new EtcdClient({ endpoints: urls })

/**
 * `client` stays connected to `url`, the member that is never restarted. `urls` are all members.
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
    const own = connectTo(rotation())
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
    if (randomInt(2) === 0) await call(METHODS.leaseRevoke, { ID })
  }

  async function overHttp(path, body, method = 'POST') {
    const signal = AbortSignal.timeout(OPTIONS.timeoutMs)
    const response = await fetch(url + path, { signal, ...(body && { method, body }) })
    await response.arrayBuffer()
    if (!response.ok) throw new Error(`${path}: status ${response.status}`)
  }

  const large = () => ({ key: Buffer.from(`large/${randomInt(4)}`), value: randomValue(500_000) })
  const gateway = () => JSON.stringify({ key: stableKey().toString('base64') })
  const v2Path = () => `/v2/keys/stable/${randomInt(V2_KEYS)}`
  const v2Form = () => new URLSearchParams({ value: randomValue(200).toString('base64') })
  const gatewayList = JSON.stringify({
    key: btoa('stable/10'),
    range_end: btoa('stable/11'),
    limit: 6,
  })
  const gatewayPut = () => JSON.stringify({ key: btoa('gateway'), value: btoa(`${created}`) })
  for (let at = 0; at < V2_KEYS; at++) await overHttp(`/v2/keys/stable/${at}`, v2Form(), 'PUT')
  return {
    put: [40, () => call(METHODS.put, { key: stableKey(), value: randomValue(2000) })],
    get: [40, () => call(METHODS.range, { key: stableKey() })],
    txn: [20, replaceTransientKey],
    list: [1, () => call(METHODS.range, prefix('transient'))],
    largePut: [0.3, () => call(METHODS.put, large())],
    lease: [2, useLease],
    watch: [1, watchOnce],
    gateway: [3, () => overHttp('/v3/kv/range', gateway())],
    gatewayList: [20, () => overHttp('/v3/kv/range', gatewayList)],
    gatewayPut: [2, () => overHttp('/v3/kv/put', gatewayPut())],
    v2Put: [2, () => overHttp(v2Path(), v2Form(), 'PUT')],
    v2Get: [2, () => overHttp(v2Path())],
    v2List: [0.5, () => overHttp('/v2/keys/stable')],
    metrics: [0.1, () => overHttp('/metrics')],
  }
}
