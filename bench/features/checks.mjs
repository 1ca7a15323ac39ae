/** Reads a member through its JSON gateway, and checks the results of rows. */
import { sleep } from '../lib/servers.mjs'

const POLL_INTERVAL_MS = 10
const POLL_MS_MAX = 120_000

export function expectEqual(what, actual, expected) {
  if (actual !== expected) throw new Error(`${what}: got ${actual}, expected ${expected}`)
}

/** How often `bytes` contain `text`, whose characters stand for one byte each. */
export function countIn(bytes, text) {
  const part = Buffer.from(text, 'latin1')
  let count = 0
  for (let at = bytes.indexOf(part); at >= 0; at = bytes.indexOf(part, at + part.length)) count++
  return count
}

export const expectIn = (bytes, text, count = 1) =>
  expectEqual(`occurrences of ${text}`, countIn(bytes, text), count)

/** Repeats `attempt` until it succeeds, and returns its result. */
export async function retry(attempt) {
  const untilMs = performance.now() + POLL_MS_MAX
  for (;;) {
    try {
      return await attempt()
    } catch (error) {
      if (performance.now() > untilMs) throw error
      await sleep(POLL_INTERVAL_MS)
    }
  }
}

export async function call({ httpPort }, path, request) {
  const body = JSON.stringify(request)
  const response = await fetch(`http://127.0.0.1:${httpPort}/v3/${path}`, { method: 'POST', body })
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`)
  return response.json()
}

/** `prefix` ends with a slash, which '0' follows in ASCII. */
const rangeOf = (prefix) => ({ key: btoa(prefix), range_end: btoa(`${prefix.slice(0, -1)}0`) })

export async function countKeys(member, prefix) {
  const { count = 0 } = await call(member, 'kv/range', { ...rangeOf(prefix), count_only: true })
  return Number(count)
}

export async function expectKeys(member, prefix, count) {
  expectEqual(`keys below ${prefix}`, await countKeys(member, prefix), count)
}

async function readFirst(member, range) {
  const [{ key, value }] = (await call(member, 'kv/range', { ...range, limit: 1 })).kvs
  return { key: atob(key), value: atob(value) }
}

export const firstBelow = (member, prefix) => readFirst(member, rangeOf(prefix))

export const readValue = async (member, key) => (await readFirst(member, { key: btoa(key) })).value
