// Goal: passwords are hashed off the main thread, with bounded queues, compatibly with Go's bcrypt.
// Method: real threads of the built program at bcrypt's lowest cost, and faulty thread programs.
import { afterEach, describe, expect, test } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { PASSWORD_WAITER_BYTES } from '../../../src/platform/passwords/password-queue.js'
import {
  PasswordThreads,
  type PasswordThreadsOptions,
  passwordThreadsMax,
} from '../../../src/platform/passwords/password-threads.js'
import type { CheckOutcome, HashOutcome } from '../../../src/ports/passwords.js'

const PROGRAM = new URL('../../../dist/platform/passwords/password-worker.js', import.meta.url)
/** Of `p`, made by golang.org/x/crypto/bcrypt in etcd 3.4.23. */
const GO_HASH = '$2a$10$652JVno0lBWq0pWdJpcVzeldnTE5sRFgQqL3HLFrSv3A4D.Qb4l6K'

const open: PasswordThreads[] = []
afterEach(async () => {
  for (const threads of open.splice(0)) await threads.close()
})

function start(options: Partial<PasswordThreadsOptions> = {}): PasswordThreads {
  const threads = new PasswordThreads({ cost: 4, program: PROGRAM, ...options })
  open.push(threads)
  return threads
}

const hash = (threads: PasswordThreads, password: string): Promise<HashOutcome> =>
  new Promise((resolve) => threads.hash(password, resolve))
const check = (threads: PasswordThreads, text: string, password: string): Promise<CheckOutcome> =>
  new Promise((resolve) => threads.check(text, password, resolve))

const program = (text: string): URL => new URL(`data:text/javascript,${encodeURIComponent(text)}`)

test('there is a thread for each CPU core up to four, and one fewer with little memory', () => {
  expect([1, 2, 64].map((cores) => passwordThreadsMax(true, cores))).toEqual([1, 2, 4])
  expect([1, 2, 64].map((cores) => passwordThreadsMax(false, cores))).toEqual([1, 1, 4])
})

describe('hashing in threads', () => {
  test('each hash has its own salt, and verifies against its password', async () => {
    const threads = start({ threadsMax: 2 })
    const made = await Promise.all(['p', 'p', 'ä😀'].map((text) => hash(threads, text)))
    const texts = made.map((outcome) => (outcome.kind === 'hash' ? outcome.hash : outcome.kind))
    for (const text of texts) expect(text).toMatch(/^\$2a\$04\$[./A-Za-z0-9]{53}$/)
    expect(new Set(texts).size).toBe(3)
    const right = { kind: 'checked', isRight: true }
    expect(await check(threads, texts[0] ?? '', 'p')).toEqual(right)
    expect(await check(threads, texts[2] ?? '', 'ä😀')).toEqual(right)
    expect(await check(threads, texts[2] ?? '', 'ä')).toEqual({ ...right, isRight: false })
    expect(await check(threads, GO_HASH, 'p')).toEqual(right)
    expect(await check(threads, GO_HASH, 'q')).toEqual({ ...right, isRight: false })
    expect(await check(threads, '', '')).toEqual({ ...right, isRight: false })
    expect(await check(threads, 'no hash', 'no hash')).toEqual({ ...right, isRight: false })
  })

  test('a password of more than 72 bytes is rejected, because bcrypt would truncate it', async () => {
    const threads = start()
    expect(await hash(threads, 'ä'.repeat(36))).toMatchObject({ kind: 'hash' })
    expect(await hash(threads, `${'ä'.repeat(36)}x`)).toEqual({ kind: 'too-long' })
  })
})

describe('bounds and failures', () => {
  test('a job beyond the memory budget is rejected asynchronously', async () => {
    const threads = start({
      program: program('setInterval(() => {}, 1e6)'),
      threadsMax: 1,
      memoryBudget: new MemoryBudget(4 * PASSWORD_WAITER_BYTES),
    })
    const outcomes: string[] = []
    for (const text of ['a', 'b', 'c']) {
      threads.check('', text, ({ kind }) => outcomes.push(`${text} ${kind}`))
    }
    expect(outcomes).toEqual([])
    await new Promise((resolve) => setImmediate(resolve))
    expect(outcomes).toEqual(['c busy'])
    await threads.close()
    expect(outcomes).toEqual(['c busy', 'a failed', 'b failed'])
    expect(await check(threads, '', 'd')).toEqual({ kind: 'failed', reason: 'closed' })
  })

  test('a correct password is checked only once, and a wrong one every time', async () => {
    // The fake thread reports a match only for the password `right`, and only the first time.
    const once =
      'import { parentPort as port } from "node:worker_threads"; let count = 0;' +
      'port.on("message", ({ password }) => port.postMessage(password === "right" && !count++))'
    const memoryBudget = new MemoryBudget(1000 * PASSWORD_WAITER_BYTES)
    const threads = start({ program: program(once), threadsMax: 1, memoryBudget })
    const ask = (password: string): Promise<CheckOutcome> => check(threads, 'hash', password)
    const right = { kind: 'checked', isRight: true }
    const together = await Promise.all(Array.from({ length: 1000 }, () => ask('right')))
    expect(together.slice(0, 500)).toEqual(Array(500).fill(right))
    expect([together.at(-1), memoryBudget.bytesOf('waiters')]).toEqual([{ kind: 'busy' }, 0])
    expect(await ask('right')).toEqual(right)
    expect(await ask('wrong')).toEqual({ ...right, isRight: false })
    // With another hash, the password is checked again.
    expect(await check(threads, 'new hash', 'right')).toEqual({ ...right, isRight: false })
  })

  test('threads start up to the limit, and exit when idle', async () => {
    const echo =
      'import { parentPort as port } from "node:worker_threads";' +
      'port.on("message", (job) => port.postMessage(job.password))'
    const threads = start({ program: program(echo), threadsMax: 2, idleMs: 20 })
    const answers = Promise.all(['a', 'b', 'c'].map((text) => hash(threads, text)))
    expect(threads.threadCount).toBe(2)
    expect(await answers).toEqual(['a', 'b', 'c'].map((text) => ({ kind: 'hash', hash: text })))
    while (threads.threadCount > 0) await new Promise((resolve) => setTimeout(resolve, 5))
    expect(await hash(threads, 'd')).toEqual({ kind: 'hash', hash: 'd' })
  })

  test('with users, one thread is started in advance and kept', async () => {
    let hasUsers = false
    const threads = start({ threadsMax: 2, idleMs: 5, isKept: () => hasUsers })
    threads.prepare()
    expect(threads.threadCount).toBe(0)
    hasUsers = true
    threads.prepare()
    threads.prepare()
    expect(threads.threadCount).toBe(1)
    await Promise.all(['a', 'b'].map((text) => hash(threads, text)))
    while (threads.threadCount > 1) await new Promise((resolve) => setTimeout(resolve, 5))
    await new Promise((resolve) => setTimeout(resolve, 20))
    expect(threads.threadCount).toBe(1)
    hasUsers = false
    while (threads.threadCount > 0) await new Promise((resolve) => setTimeout(resolve, 5))
  })

  test('a thread that exits fails its job, and the next job gets a new thread', async () => {
    const threads = start({ program: program('throw new Error("broken")'), threadsMax: 1 })
    const both = await Promise.all([hash(threads, 'a'), hash(threads, 'b')])
    expect(both).toEqual([
      { kind: 'failed', reason: 'broken' },
      { kind: 'failed', reason: 'broken' },
    ])
    const silent = start({ program: program('process.exit(3)'), threadsMax: 1 })
    expect(await hash(silent, 'a')).toEqual({ kind: 'failed', reason: 'ended with 3' })
  })
})
