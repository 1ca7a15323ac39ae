// Goal: a v3 call that needs a v2 root user checks its password as every login does. Method: the
// check alone, with stored v2 users and a clock that stands still.
import { hashSync } from 'bcryptjs'
import { expect, test } from 'vitest'
import { authorizeV2Data } from '../../../../src/api/v3/auth/v2-root.js'
import type { ServiceContext } from '../../../../src/api/v3/service-context.js'
import { LoginThrottle } from '../../../../src/platform/passwords/login-throttle.js'
import { AuthEnableResponse } from '../../../../src/wire/rpc.js'
import { QuickPasswords } from '../../v2/quick-passwords.js'
import { OPEN_ACCESS } from '../open-access.js'
import { PlayedCall } from '../played-call.js'

const userOf = (user: string): string => JSON.stringify({ user, password: hashSync('right', 4) })
const STORED: Readonly<Record<string, string>> = {
  '/2/enabled': 'true',
  '/2/users/root': userOf('root'),
  '/2/users/ann': userOf('ann'),
  '/1/forged': userOf('root'),
}

function createCheck(): (credentials: string) => Promise<string | undefined> {
  const context = {
    access: OPEN_ACCESS,
    // The first backoff exceeds the longest wait, so a throttled login is rejected at once.
    logins: new LoginThrottle(60_000, () => 0),
    passwords: new QuickPasswords(),
    member: { auth: { isEnabled: false }, state: { v2: { peek: (path: string) => STORED[path] } } },
  } as unknown as ServiceContext
  return (credentials) => {
    const call = new PlayedCall(AuthEnableResponse, { token: `Basic ${btoa(credentials)}` })
    return new Promise((resolve) => authorizeV2Data(context, call, (check) => resolve(check())))
  }
}

test('only the right password of a root user passes', async () => {
  const check = createCheck()
  expect(await check('root:right')).toBeUndefined()
  for (const other of ['root:wrong', 'root:', 'ann:right', 'no one:right', '../../1/forged:right'])
    expect(await check(other), other).toBe('V2_ROOT_NEEDED')
})

test('wrong passwords are recorded, and throttle the next guess', async () => {
  const check = createCheck()
  for (let guess = 0; guess < 5; guess++)
    expect(await check(`root:${guess}`)).toBe('V2_ROOT_NEEDED')
  expect(await check('./root:right')).toBe('TOO_MANY_REQUESTS')
})
