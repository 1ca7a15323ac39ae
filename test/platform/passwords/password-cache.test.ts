// Goal: a correct password stays cached only while it is in use. Method: a fake clock.
import { expect, test } from 'vitest'
import {
  PASSWORD_CACHE_ENTRIES_MAX,
  PASSWORD_CACHE_TTL_MS,
  PasswordCache,
} from '../../../src/platform/passwords/password-cache.js'

test('a cached password expires unless it is used', () => {
  let nowMs = 0
  const passwords = new PasswordCache(() => nowMs)
  const digest = passwords.digestOf('hash', 'password')
  expect(passwords.has(digest)).toBe(false)
  passwords.add(digest)
  for (let turn = 0; turn < 3; turn += 1) {
    nowMs += PASSWORD_CACHE_TTL_MS
    expect(passwords.has(digest)).toBe(true)
  }
  nowMs += PASSWORD_CACHE_TTL_MS + 1
  expect(passwords.has(digest)).toBe(false)
})

test('the least recently used password is evicted at capacity', () => {
  const passwords = new PasswordCache(() => 0)
  passwords.add('first')
  passwords.add('second')
  expect(passwords.has('first')).toBe(true)
  for (let at = 2; at <= PASSWORD_CACHE_ENTRIES_MAX; at += 1) passwords.add(`${at}`)
  expect(['first', 'second'].map((digest) => passwords.has(digest))).toEqual([true, false])
})

test('each cache uses different digests', () => {
  const [one, other] = [new PasswordCache(), new PasswordCache()]
  expect(one.digestOf('hash', 'password')).toBe(one.digestOf('hash', 'password'))
  expect(one.digestOf('hash', 'password')).not.toBe(other.digestOf('hash', 'password'))
})
