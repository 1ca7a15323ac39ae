// Goal: many large answers hold the event loop no longer than one does. Method: pieces of several answers beside
// something else that wants its turn.
import { expect, test } from 'vitest'
import { ResponseScheduler } from '../../../../src/api/v3/kv/response-scheduler.js'

/** Turns whose pieces take `tookMs` each. */
function turnsOf(tookMs: number): ResponseScheduler {
  let nowMs = 0
  return new ResponseScheduler(() => (nowMs += tookMs))
}

test('gives each turn of the event loop to one long piece, first come, first served', async () => {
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

test('clients take turns, and short pieces share one of the event loop', async () => {
  const scheduler = turnsOf(0.3)
  const done: string[] = []
  for (let at = 0; at < 100; at++) scheduler.add(() => done.push('n'), 'noisy')
  scheduler.forClient('quiet').add(() => done.push('q'))
  await new Promise(setImmediate)
  expect(done.join('')).toMatch(/^nqnn?$/)
  expect(scheduler.isFree).toBe(false)
  while (done.length < 101) await new Promise(setImmediate)
})

test('a piece may run at once when nothing else does', async () => {
  const scheduler = turnsOf(0.6)
  expect([scheduler.isFree, scheduler.isFree, scheduler.isFree]).toEqual([true, true, false])
  await new Promise(setImmediate)
  expect(scheduler.isFree).toBe(true)
  await new Promise(setImmediate)
})

test('many short pieces at once share turns of the event loop as well', async () => {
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

test('few answers of one client have begun at a time, and another client waits for one piece', async () => {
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
