// Goal: a self-contained token becomes invalid when its user changes. Method: a real auth state,
// and a provider whose token carries a user and an auth revision, like a JWT.
import { expect, test } from 'vitest'
import { accessByIdentity } from '../../../../src/api/v3/auth/identity.js'
import { V3AuthState } from '../../../../src/core/auth/v3-auth-state.js'
import type { Log } from '../../../../src/ports/log.js'
import type { CallContext } from '../../../../src/ports/rpc.js'

const rows = { putAuth: () => undefined, deleteAuth: () => undefined }
const options = { noPassword: false }
const call = {
  metadata: (name: string) => (name === 'token' ? 'x' : undefined),
} as unknown as CallContext

test('disabling auth, changing the password or deleting the user invalidates a signed token', () => {
  const auth = new V3AuthState(rows)
  const add = (name: string) =>
    auth.addUser({ name, password: '', hashedPassword: 'aaaa', options })
  for (const name of ['root', 'ann']) add(name)
  auth.grantRole('root', 'root')
  auth.enable()
  const caller = { username: 'ann', authRevision: auth.revision }
  const { authenticate } = accessByIdentity({
    member: { auth, authorize: () => undefined },
    hasCertificateNames: false,
    tokens: { read: () => ({ kind: 'caller', caller }) },
  })
  auth.grantRole('ann', 'root')
  expect(authenticate(call)).toEqual(caller)
  auth.changePassword({ name: 'ann', password: '', hashedPassword: 'bbbb' })
  expect(authenticate(call)).toBe('AUTH_OLD_REVISION')
  caller.authRevision = auth.revision
  expect(authenticate(call)).toEqual(caller)
  auth.disable()
  auth.enable()
  expect(authenticate(call)).toBe('AUTH_OLD_REVISION')
  caller.authRevision = auth.revision
  expect(authenticate(call)).toEqual(caller)
  auth.deleteUser('ann')
  expect(authenticate(call)).toBe('AUTH_OLD_REVISION')
  add('ann')
  expect(authenticate(call)).toBe('AUTH_OLD_REVISION')
})

test('an invalid token is logged by its fingerprint, as in etcd', () => {
  const lines: unknown[] = []
  const warn = (message: string, fields?: object) => void lines.push([message, fields])
  const { authenticate } = accessByIdentity({
    member: { auth: { isEnabled: true } as V3AuthState, authorize: () => undefined },
    hasCertificateNames: false,
    tokens: { read: () => ({ kind: 'invalid' }) },
    log: { warn } as unknown as Log,
  })
  expect(authenticate(call)).toBe('INVALID_AUTH_TOKEN')
  // sha256 of `x`
  expect(lines).toEqual([['invalid auth token', { 'token-fingerprint': '2d711642b726' }]])
})

test('a certificate names the caller while authentication is disabled, and a token does not', () => {
  const auth = new V3AuthState(rows)
  const callerWith = (hasCertificateNames: boolean) =>
    accessByIdentity({
      member: { auth, authorize: () => undefined },
      hasCertificateNames,
      tokens: { read: () => ({ kind: 'invalid' }) },
    }).authenticate({ ...call, peerCertificate: { commonName: 'ann' } })
  expect(callerWith(true)).toEqual({ username: 'ann', authRevision: auth.revision })
  expect(callerWith(false)).toEqual({ username: '', authRevision: 0 })
})
