// Goal: a token that names its user by itself ends with them. Method: users as entries of the log make them, and a provider
// whose token says who was found at which auth revision, as JSON Web Tokens do.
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

test('a signed token ends with authentication, and with the password and the user it was given for', () => {
  const auth = new V3AuthState(rows)
  const add = (name: string) =>
    auth.addUser({ name, password: '', hashedPassword: 'aaaa', options })
  for (const name of ['root', 'ann']) add(name)
  auth.grantRole('root', 'root')
  auth.enable()
  const caller = { username: 'ann', authRevision: auth.revision }
  const { authenticate } = accessByIdentity({
    member: { auth, authorise: () => undefined },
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

test('the log has a fingerprint of a token that is not valid, as that of etcd', () => {
  const lines: unknown[] = []
  const warn = (message: string, fields?: object) => void lines.push([message, fields])
  const { authenticate } = accessByIdentity({
    member: { auth: { isEnabled: true } as V3AuthState, authorise: () => undefined },
    hasCertificateNames: false,
    tokens: { read: () => ({ kind: 'invalid' }) },
    log: { warn } as unknown as Log,
  })
  expect(authenticate(call)).toBe('INVALID_AUTH_TOKEN')
  // sha256 of `x`
  expect(lines).toEqual([['invalid auth token', { 'token-fingerprint': '2d711642b726' }]])
})
