// Goal: an invite token round-trips for any member name, and other strings are rejected. Method:
// valid and truncated tokens.
import { expect, test } from 'vitest'
import {
  inviteOf,
  inviteToken,
  inviteUser,
  isExpired,
  isOfExpiredInvite,
  readInviteToken,
  removalUserPrefix,
} from '../../../src/core/auth/invite.js'

const login = (memberName: string): { user: string; password: string } => ({
  user: inviteUser({ id: '0a', expiresAtSeconds: 1_800_000_000, memberName }),
  password: 'f00',
})

test.each([
  '',
  'm4',
  'a/b:c',
  'Küche\n1',
])('an invite token round-trips for the member name %j', (memberName) => {
  const token = inviteToken(login(memberName))
  expect(token).toMatch(/^[\w-]+$/)
  expect(readInviteToken(` ${token}\n`)).toEqual(login(memberName))
  const invite = inviteOf(login(memberName).user)
  expect(invite).toEqual({ id: '0a', expiresAtSeconds: 1_800_000_000, memberName })
})

test('truncated and malformed invite tokens are rejected', () => {
  const token = inviteToken(login('m4'))
  for (const text of ['', 'x', '%%%%', token.slice(9), inviteToken({ user: 'ann', password: 'p' })])
    expect(readInviteToken(text)).toBeUndefined()
  expect(readInviteToken(inviteToken({ ...login('m4'), password: '' }))).toBeUndefined()
  const short = { ...login('m4'), password: 'p' }
  expect(readInviteToken(inviteToken(short))).toEqual(short)
})

test('an invite expires exactly at its expiry time', () => {
  const invite = { id: '0a', expiresAtSeconds: 10, memberName: '' }
  expect([9.9, 10].map((seconds) => isExpired(invite, seconds))).toEqual([false, true])
})

test('the users of an invite and of its removals expire with it, and ordinary users never', () => {
  const invite = { id: '0a', expiresAtSeconds: 10, memberName: '' }
  const users = [inviteUser(invite), `${removalUserPrefix(invite)}m4`, 'ann']
  const expiredAt = (seconds: number) => users.map((user) => isOfExpiredInvite(user, seconds))
  expect(expiredAt(9)).toEqual([false, false, false])
  expect(expiredAt(10)).toEqual([true, true, false])
})

test('a token round-trips if its base64 has the characters that are unsafe in URLs', () => {
  const given = login('???>>>~~~')
  const token = inviteToken(given)
  expect([token.includes('-'), token.includes('_')]).toEqual([true, true])
  expect(readInviteToken(token)).toEqual(given)
})
