// Goal: a member that cannot join reports why, and what to configure. Method: error messages from
// servers and from the client.
import { expect, test } from 'vitest'
import { type ErrorCode, errors } from '../../src/base/errors.js'
import { ClientError } from '../../src/client/client-error.js'
import { type CredentialKind, failureOfCall } from '../../src/join/join-failure.js'

const failureOf = (text: string, proof: CredentialKind = 'none') =>
  failureOfCall(new ClientError({ status: 14, message: text }), proof)

test('a connection failure is retried, with the network error as the reason', () => {
  const refused = 'dial tcp 127.0.0.1:9: connect: connection refused'
  const failure = failureOf(`latest balancer error: ${refused}`)
  expect(failure).toMatchObject({ kind: 'wait', message: refused })
})

test.each<[ErrorCode, CredentialKind, string]>([
  ['USER_EMPTY', 'none', '--join-token with a token of `etcdctl member invite`'],
  ['PERMISSION_DENIED', 'invite', 'the etcd written in Go, which knows no invites'],
  ['PERMISSION_DENIED', 'user', 'needs the role root'],
  ['AUTH_FAILED', 'invite', 'Create a new one with `etcdctl member invite`'],
  ['AUTH_FAILED', 'user', 'the password is wrong'],
])('%s fails the start of a member with credentials: %s', (code, proof, text) => {
  const failure = failureOf(errors[code].message, proof)
  expect(failure.kind).toBe('refuse')
  expect(failure.message).toContain(text)
})

test.each<ErrorCode>([
  'TOO_MANY_LEARNERS',
  'UNHEALTHY_CLUSTER',
  'NO_LEADER',
  'PEER_URL_EXISTS',
  'TIMEOUT',
])('%s is retried', (code) => {
  expect(failureOf(errors[code].message).kind).toBe('wait')
})
