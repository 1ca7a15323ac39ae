/**
 * The program of client-faults.test.ts. It writes, watches, locks and follows a map until its input
 * ends. Each input line names a step, and is echoed when that is done. A violation ends the process.
 */
import assert from 'node:assert/strict'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { ClientError, connect, METHODS } from 'etcd-server/client'

const roundTripMs = Number(process.argv[2])
/** What a slow link adds to each timeout. */
const slackMs = 5 * roundTripMs
const STEP_MS_MAX = 60_000 + 10 * slackMs
const endpoints = process.argv.slice(3)
const settings = { endpoints, user: 'root', password: 'secret', timeoutMs: 2000 + slackMs }
const etcd = connect(settings)
// The advertised URLs would bypass the slow link.
const other = connect(roundTripMs > 0 ? settings : { ...settings, autoSyncIntervalMs: 5000 })
const patient = { timeoutMs: STEP_MS_MAX }
let lastFailure

function tolerate(error) {
  if (!(error instanceof ClientError)) throw error
  lastFailure = error
}

/** Polls `probe`, and tolerates the client errors that the injected faults cause. */
async function retryUntil(what, probe) {
  const endMs = performance.now() + STEP_MS_MAX
  while (!(await (async () => probe())().catch(tolerate))) {
    assert(performance.now() < endMs, `not reached: ${what}; last failure: ${lastFailure}`)
    await sleep(20)
  }
}

const acknowledged = []
let writeCount = 0
async function write() {
  const number = ++writeCount
  const value = String(number)
  const puts = ['a', 'b', number % 7].map((name) => ({ put: `data/${name}`, value }))
  await etcd.txn({ do: [...puts, { delete: `data/${(number + 3) % 7}` }] })
  return acknowledged.push(value)
}

/** Each client watches on its own stream. The versions of a key show gaps and duplicates. */
async function watch(client) {
  const state = { values: new Set(), revision: 0, code: undefined }
  const changes = client.watch('data/a')
  await changes.ready(patient)
  const follow = async () => {
    for await (const { value, entry, revision } of changes) {
      assert.equal(entry.version, state.values.size + 1, 'an event was lost or repeated')
      assert(!state.values.has(value), 'a write was applied twice')
      state.values.add(value)
      state.revision = revision
    }
  }
  follow().catch((error) => {
    if (error.code !== 'STORE_RESET') throw error
    state.code = error.code
  })
  return state
}
const watches = [await watch(etcd), await watch(other)]

const map = await etcd.json().liveMap({ prefix: 'data/' }, { timeoutMs: 10_000 + slackMs })
const replayed = new Map()
async function replay() {
  for await (const changes of map.changes()) {
    for (const { type, key, value, previous } of changes) {
      assert.equal(previous, replayed.get(key))
      if (type === 'put') replayed.set(key, value)
      else replayed.delete(key)
    }
    for (const copy of [map, replayed])
      assert.equal(copy.get('data/a'), copy.get('data/b'), 'part of a transaction is visible')
  }
}
const replaying = replay()

let holder
let lockCount = 0
async function hold(client, options) {
  const lock = await client.lock('lock', { ...options, timeoutMs: 3000 + 2 * slackMs })
  assert(holder === undefined || holder.lost.aborted, 'two callers hold the lock')
  holder = lock
  await sleep(30)
  if (holder === lock) holder = undefined
  lockCount++
  await lock.release()
}

// These leases outlast the test, so a key that is left behind blocks the lock for good.
const lease = await etcd.lease(600, patient)
const otherLease = await other.lease(600, patient)
const TASKS = [
  write,
  () => hold(etcd, { lease }),
  () => hold(etcd, { lease }),
  () => hold(other, { lease: otherLease }),
  () => hold(other, { ttlSeconds: 3 + Math.ceil(slackMs / 1000) }),
]
let isRunning = false
let loops = []

const converged = () =>
  retryUntil('the map equals the store', async () => {
    const entries = await etcd.json().list({ prefix: 'data/' })
    const stored = new Map(entries.map(({ key, value }) => [key, value]))
    return map.isCurrent && isDeepStrictEqual([new Map(map), replayed], [stored, stored])
  })

const STEPS = {
  start() {
    isRunning = true
    loops = TASKS.map(async (task) => {
      for (; isRunning; await sleep(20)) await task().catch(tolerate)
    })
  },
  async progress() {
    const [writes, locks] = [acknowledged.length, lockCount]
    await retryUntil('writes succeed', () => acknowledged.length > writes + 2)
    await retryUntil('the lock is acquired', () => lockCount > locks + 1)
    const written = [...acknowledged]
    for (const { values } of watches)
      await retryUntil('the watch has all writes', () =>
        written.every((value) => values.has(value)),
      )
    await retryUntil('the map follows', () => map.get('data/a') >= Number(written.at(-1)))
  },
  async compact() {
    const revision = Math.min(...watches.map((state) => state.revision))
    await retryUntil('the history is compacted', () =>
      etcd.rpc.call(METHODS.compact, { revision }).catch(({ code }) => code === 'COMPACTED'),
    )
  },
  async stop() {
    isRunning = false
    await Promise.all(loops)
    await converged()
    await retryUntil('the lock is free', async () => (await etcd.count({ prefix: 'lock/' })) === 0)
    for (const { code } of watches) assert.equal(code, undefined)
  },
  async restored() {
    await retryUntil('the watches report it', () =>
      watches.every(({ code }) => code === 'STORE_RESET'),
    )
    await converged()
    assert.deepEqual([...map], [['data/saved', 0]])
    await retryUntil('a write succeeds', write)
    await converged()
  },
}

for await (const step of createInterface(process.stdin)) {
  await STEPS[step]()
  process.stdout.write(`${step}\n`)
}
await Promise.all([etcd.close(), other.close(), replaying])
