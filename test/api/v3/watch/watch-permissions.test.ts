// Goal: a watch waits for a token that this member has not applied yet, and ends with its user.
// Method: a fake member that knows the token once it has caught up.
import { expect, test } from 'vitest'
import type { ServiceContext } from '../../../../src/api/v3/method.js'
import {
  checkWatchPermission,
  watchPermissions,
} from '../../../../src/api/v3/watch/watch-permissions.js'
import { V3AuthState } from '../../../../src/core/auth/v3-auth-state.js'
import type { RpcFailure, StreamCall } from '../../../../src/ports/rpc.js'
import { WatchResponse } from '../../../../src/wire/rpc.js'
import { PlayedCall } from '../played-call.js'

function refusalOf(isAhead: boolean): RpcFailure | undefined {
  let isInStep = false
  const context = {
    access: {
      authenticate: () => (isInStep ? { username: 'ann', authRevision: 1 } : 'INVALID_AUTH_TOKEN'),
      isTokenAhead: () => isAhead,
    },
    member: {
      auth: { isEnabled: true },
      authorize: () => undefined,
      linearize: (done: (failure: undefined) => void) => {
        isInStep = true
        done(undefined)
      },
    },
  } as unknown as Pick<ServiceContext, 'access' | 'member'>
  const request = { key: new Uint8Array([97]), rangeEnd: new Uint8Array(0) }
  const told: (RpcFailure | undefined)[] = []
  checkWatchPermission(context, {} as StreamCall<unknown>, request, (refusal) => told.push(refusal))
  expect(told).toHaveLength(1)
  return told[0]
}

test('a watch waits for a token just issued by another member, and rejects other unknown tokens', () => {
  expect(refusalOf(true)).toBeUndefined()
  expect(refusalOf(false)).toEqual({ status: 16, message: 'etcdserver: invalid auth token' })
})

test('a watch does not pass to a recreated user with the same name', () => {
  const auth = new V3AuthState({ putAuth: () => undefined, deleteAuth: () => undefined })
  const make = (name: string): void => {
    const options = { noPassword: true }
    auth.addUser({ name, password: '', hashedPassword: '', options })
    auth.grantRole(name, 'root')
  }
  make('root')
  make('ann')
  auth.enable()
  const context = {
    access: { authenticate: () => ({ username: 'ann', authRevision: auth.revision }) },
    member: { auth, authorize: () => undefined },
  } as unknown as Pick<ServiceContext, 'access' | 'member'>
  const permissions = watchPermissions(context, new PlayedCall(WatchResponse) as never)
  expect(permissions.mayWatch('a', '')).toBeUndefined()
  auth.revokeRole('ann', 'root')
  expect(permissions.mayGoOn('a', '')).toContain('permission denied')
  auth.grantRole('ann', 'root')
  expect(permissions.mayGoOn('a', '')).toBeUndefined()
  auth.deleteUser('ann')
  make('ann')
  expect(permissions.mayGoOn('a', '')).toContain('permission denied')
})
