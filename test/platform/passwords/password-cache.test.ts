// Goal: a right password is known while it is in use, and no longer. Method: a clock of its own.
import { expect, test } from 'vitest'
import {
  PASSWORD_CACHE_ENTRIES_MAX,
  PASSWORD_CACHE_TTL_MS,
  PasswordCache,
} from '../../../src/platform/passwords/password-cache.js'

test('use keeps a password known; without it the password is forgotten', () => {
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

test('of too many the one that was used longest ago is forgotten', () => {
  const passwords = new PasswordCache(() => 0)
  passwords.add('first')
  passwords.add('second')
  expect(passwords.has('first')).toBe(true)
  for (let at = 2; at <= PASSWORD_CACHE_ENTRIES_MAX; at += 1) passwords.add(`${at}`)
  expect(['first', 'second'].map((digest) => passwords.has(digest))).toEqual([true, false])
})

test('another process has other digests', () => {
  const [one, other] = [new PasswordCache(), new PasswordCache()]
  expect(one.digestOf('hash', 'password')).toBe(one.digestOf('hash', 'password'))
  expect(one.digestOf('hash', 'password')).not.toBe(other.digestOf('hash', 'password'))
})
