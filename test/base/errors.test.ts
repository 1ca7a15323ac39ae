// Goal: error texts and codes are etcd's, because clients match on them. Method: compare the
// catalogue with docs/reference/errors.md, and with etcd's error table if Go's module cache has it.
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { DaemonError, type ErrorCode, type ErrorDefinition, errors } from '../../src/base/errors.js'
import { GRPC_CODES } from '../../src/base/net/grpc-codes.js'
import { errorsPage } from '../../tools/generate/errors-docs.js'
import { expectGolden } from '../config/golden.js'
import { goModuleDirectory } from '../support/go-module.js'
import { systemError } from '../support/system-errors.js'

const catalogue = Object.entries(errors) as readonly [ErrorCode, ErrorDefinition][]

/** Texts that etcd has outside its table of client errors, or that are ours. */
const BESIDE_THE_TABLE: readonly ErrorCode[] = [
  'TIMEOUT_LEADER_TRANSFER',
  'NOT_PRIMARY_LESSOR',
  'NO_PASSWORD_USER',
  'INTERNAL',
  'TOO_MANY_COMPARED_KEYS',
  'KEPT_VALUES_TOO_LARGE',
  'TENANT_LIMIT',
  'DOWNGRADE_UNKNOWN_TO_MEMBER',
  'DISK_FULL',
  'INVITE_MEMBER_ALIVE',
  'RESPONSE_LOST',
  'V2_ROOT_NEEDED',
]

/** Statuses that differ from the table of etcd 3.7. */
const OTHER_STATUSES = {
  // As in etcd 3.5. Later Go clients get the status of their own version.
  'etcdserver: rpc not supported for learner': 'Unavailable',
  // etcd sends these without the status of its table.
  'etcdserver: re-configuration failed due to not enough started members': 'Unknown',
  'etcdserver: too many requests': 'Unknown',
}

describe('the catalogue', () => {
  test('matches docs/reference/errors.md', () => {
    const page = errorsPage()
    expectGolden('docs/reference/errors.md', page)
  })

  test('has unique messages and valid gRPC status codes', () => {
    expect(new Set(catalogue.map(([, { message }]) => message)).size).toBe(catalogue.length)
    for (const [code, { grpc, message }] of catalogue) {
      expect(code).toMatch(/^[A-Z][A-Z0-9_]+$/)
      expect(GRPC_CODES[grpc]).toBeDefined()
      expect(grpc).toBeGreaterThan(0)
      if (!BESIDE_THE_TABLE.includes(code)) expect(message).toMatch(/^etcdserver: /)
    }
  })

  test('never marks a client error as retryable', () => {
    const own = catalogue.filter(([code]) => code !== 'AUTH_OLD_REVISION')
    for (const [, { grpc, retryable }] of own)
      if (grpc === 3 || grpc === 5) expect(retryable).toBe(false)
  })

  const api = goModuleDirectory('go.etcd.io/etcd/api/v3@v3.7.5')
  test.skipIf(api === undefined)("has exactly the texts and statuses of etcd's error table", () => {
    const source = readFileSync(`${api}/v3rpc/rpctypes/error.go`, 'utf8')
    const theirs = [...source.matchAll(/status\.Error\(codes\.(\w+), "(.*)"\)/g)].map(
      ([, status, message]) => [message, status],
    )
    const ours = catalogue
      .filter(([code]) => !BESIDE_THE_TABLE.includes(code))
      .map(([, { message, grpc }]) => [message, GRPC_CODES[grpc]])
    expect(Object.fromEntries(ours)).toEqual({ ...Object.fromEntries(theirs), ...OTHER_STATUSES })
  })
})

describe('DaemonError', () => {
  test('takes its text and status from the catalogue', () => {
    const error = new DaemonError('NO_LEADER')
    expect(error).toMatchObject({
      name: 'DaemonError',
      code: 'NO_LEADER',
      message: 'etcdserver: no leader',
      grpcStatus: 14,
      retryable: true,
    })
    expect(error.cause).toBeUndefined()
  })

  test('keeps the cause of a foreign error, but not in its message', () => {
    const cause = systemError('EIO')
    const error = DaemonError.from(cause)
    expect(error.code).toBe('INTERNAL')
    expect(error.cause).toBe(cause)
    expect(error.message).not.toContain('EIO')
    expect(DaemonError.from(error)).toBe(error)
    expect(new DaemonError('INTERNAL', { message: 'as it is' }).message).toBe('as it is')
  })
})
