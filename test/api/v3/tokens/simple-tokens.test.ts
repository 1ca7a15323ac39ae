// Goal: a simple token stays valid while it is used, until its user changes or authentication is
// disabled. Method: one member's tokens with a fake clock and applied index.
import { expect, test } from 'vitest'
import { SimpleTokens } from '../../../../src/api/v3/tokens/simple-tokens.js'

function start() {
  const state = { nowMs: 0, appliedIndex: 10, drawn: 0 }
  const tokens = new SimpleTokens({
    clock: { monotonicMs: () => state.nowMs },
    entropy: { below: (bound) => state.drawn++ % bound },
    ttlMs: 1000,
    appliedIndex: () => state.appliedIndex,
  })
  return { state, tokens }
}

const caller = (username: string) => ({ kind: 'caller', caller: { username, authRevision: 3 } })
const INVALID = { kind: 'invalid' }

test('a token has sixteen letters before its index', () => {
  expect(start().tokens.newSimpleToken()).toBe('abcdefghijklmnop')
})

test('each use extends the lifetime of a token', () => {
  const { state, tokens } = start()
  tokens.authenticated('ann', 'x.7')
  for (let use = 0; use < 5; use++) {
    state.nowMs += 999
    expect(tokens.read('x.7', 3)).toEqual(caller('ann'))
  }
  state.nowMs += 1000
  expect(tokens.read('x.7', 3)).toEqual(INVALID)
  expect(tokens.count).toBe(0)
})

test('a token whose index is not yet applied is reported as ahead, not as invalid', () => {
  const { state, tokens } = start()
  expect(tokens.read('x.11', 3)).toEqual({ kind: 'ahead', index: 11 })
  state.appliedIndex = 11
  expect(tokens.read('x.11', 3)).toEqual({ kind: 'ahead', index: 11 })
  state.appliedIndex = 12
  expect(tokens.read('x.11', 3)).toEqual(INVALID)
  for (const wrong of ['', 'x', '.', 'x.', 'x.-1', 'x.1e9', 'x.99.99', 'x.9999999999999999999']) {
    expect(tokens.read(wrong, 3), wrong).toEqual(INVALID)
  }
})

test('a changed user loses all tokens, others keep theirs', () => {
  const { tokens } = start()
  for (const [user, token] of [
    ['ann', 'a.1'],
    ['ann', 'b.2'],
    ['bob', 'c.3'],
  ] as const)
    tokens.authenticated(user, token)
  tokens.userChanged('ann')
  expect(['a.1', 'b.2', 'c.3'].map((token) => tokens.read(token, 3))).toEqual([
    INVALID,
    INVALID,
    caller('bob'),
  ])
  tokens.disabled()
  expect(tokens.read('c.3', 3)).toEqual(INVALID)
})

test('expired tokens are evicted, and the least recently used one at capacity', () => {
  const { state, tokens } = start()
  const capacity = 100_000
  for (const token of ['a.1', 'b.2', 'c.3']) tokens.authenticated('ann', token)
  for (let count = 3; count < capacity; count++) tokens.authenticated('bob', `${count}.3`)
  tokens.read('a.1', 3)
  tokens.authenticated('ann', 'd.4')
  expect(tokens.count).toBe(capacity)
  expect(tokens.read('b.2', 3)).toEqual(INVALID)
  expect(tokens.read('a.1', 3)).toEqual(caller('ann'))
  state.nowMs = 5000
  tokens.authenticated('ann', 'e.5')
  expect(tokens.count).toBe(1)
})
