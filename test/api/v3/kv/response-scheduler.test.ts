// Goal: many large responses block the event loop no longer than one does. Method: schedule the
// chunks of several responses alongside other work.
import { expect, test } from 'vitest'
import { ResponseScheduler } from '../../../../src/api/v3/kv/response-scheduler.js'

/** A scheduler whose chunks take `tookMs` each. */
function turnsOf(tookMs: number): ResponseScheduler {
  let nowMs = 0
  return new ResponseScheduler(() => (nowMs += tookMs))
}

test('runs one slow chunk per event-loop iteration, in FIFO order', async () => {
  const scheduler = turnsOf(2)
  const done: string[] = []
  const answer = (name: string, pieces: number): void => {
    scheduler.add(() => {
      done.push(name)
      if (pieces > 1) answer(name, pieces - 1)
    })
  }
  for (const name of ['a', 'b', 'c']) answer(name, 2)
  expect(done).toEqual([])
  for (let turn = 1; turn <= 6; turn++) {
    await new Promise(setImmediate)
    expect(done).toHaveLength(turn)
  }
  expect(done.join('')).toBe('abcabc')
  answer('d', 1)
  await new Promise(setImmediate)
  expect(done.at(-1)).toBe('d')
})

test('serves clients round-robin, and runs several fast chunks in one iteration', async () => {
  const scheduler = turnsOf(0.3)
  const done: string[] = []
  for (let at = 0; at < 100; at++) scheduler.add(() => done.push('n'), 'noisy')
  scheduler.forClient('quiet').add(() => done.push('q'))
  await new Promise(setImmediate)
  expect(done.join('')).toMatch(/^nqnn?$/)
  expect(scheduler.isFree).toBe(false)
  while (done.length < 101) await new Promise(setImmediate)
})

test('a chunk may run at once while the scheduler is idle', async () => {
  const scheduler = turnsOf(0.6)
  expect([scheduler.isFree, scheduler.isFree, scheduler.isFree]).toEqual([true, true, false])
  await new Promise(setImmediate)
  expect(scheduler.isFree).toBe(true)
  await new Promise(setImmediate)
})

test('a burst of fast chunks is spread over several event-loop iterations', async () => {
  const scheduler = turnsOf(0.3)
  let done = 0
  for (let at = 0; at < 100; at++) scheduler.forClient('noisy').run(() => done++)
  expect(done).toBeGreaterThan(0)
  expect(done).toBeLessThan(5)
  for (let before = done; done < 100; before = done) {
    await new Promise(setImmediate)
    expect(done - before).toBeLessThan(5)
  }
})

test('limits the open responses per client, so that another client waits for only one chunk', async () => {
  const scheduler = turnsOf(0.01)
  const begun: string[] = []
  const open = { count: 0, most: 0 }
  const answer = (client: string): void => {
    const piece = (left: number) => (): void => {
      if (left > 0) scheduler.add(piece(left - 1), client)
      else open.count--
    }
    scheduler.begin(() => {
      begun.push(client)
      open.most = Math.max(open.most, ++open.count)
      piece(3)()
    }, client)
  }
  for (let at = 0; at < 100; at++) answer('noisy')
  answer('quiet')
  while (begun.length < 101 || open.count > 0) await new Promise(setImmediate)
  expect(begun.indexOf('quiet')).toBe(1)
  expect(open.most).toBeLessThanOrEqual(5)
})
