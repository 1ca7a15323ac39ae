// Goal: error texts and codes are etcd's, because clients match on them. Method: compare the
// catalogue with docs/reference/errors.md, and with etcd's error table if it is available outside
// the repository.
import { existsSync, readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { DaemonError, type ErrorCode, type ErrorDefinition, errors } from '../../src/base/errors.js'
import { GRPC_CODES } from '../../src/base/net/grpc-codes.js'
import { errorsPage } from '../../tools/generate/errors-docs.js'
import { expectGolden } from '../config/golden.js'
import { systemError } from '../support/system-errors.js'

const catalogue = Object.entries(errors) as readonly [ErrorCode, ErrorDefinition][]

/** Texts that etcd has outside its table of client errors, or that are ours. */
const BESIDE_THE_TABLE: readonly ErrorCode[] = [
  'TIMEOUT_LEADER_TRANSFER',
  'NOT_PRIMARY_LESSOR',
  'NO_PASSWORD_USER',
  'INTERNAL',
  'TENANT_LIMIT',
  'DOWNGRADE_UNKNOWN_TO_MEMBER',
  'INVITE_MEMBER_ALIVE',
  'RESPONSE_LOST',
]

describe('the catalogue', () => {
  test('matches docs/reference/errors.md', () => {
    const page = errorsPage()
    expectGolden('docs/reference/errors.md', page)
  })

  test('has unique messages and valid gRPC status codes', () => {
    expect(new Set(catalogue.map(([, { message }]) => message)).size).toBe(catalogue.length)
    for (const [code, { grpc, message }] of catalogue) {
      expect(code).toMatch(/^[A-Z][A-Z_]+$/)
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

  const facts = new URL('../../../shared/facts/v3-api.md', import.meta.url)
  test.skipIf(!existsSync(facts))(
    "has exactly the texts and statuses of etcd's error table",
    () => {
      const text = readFileSync(facts, 'utf8')
      const section = text.slice(
        text.indexOf('## 9. Error table'),
        text.indexOf('Total 63 strings'),
      )
      const rows = [...section.matchAll(/^\| (etcdserver: .*?) \|(.*)\|$/gm)].map((match) => {
        const message = (match[1] ?? '').replace(/ \(3\.[45].*\)$|\(3\.6\+\)$/, '').trim()
        const cell = match[2] ?? ''
        const sentAs = /sent as Unknown (\d+)/.exec(cell)?.[1]
        return [message, Number(sentAs ?? /(\d+)/.exec(cell)?.[1])] as const
      })
      expect(rows.length).toBeGreaterThan(60)
      const ours = catalogue
        .filter(([code]) => !BESIDE_THE_TABLE.includes(code))
        .map(([, { message, grpc }]) => [message, grpc] as const)
      const theirs = rows.map(
        ([message, grpc]) => [message.replace(/ \(3\.6\+\)$/, ''), grpc] as const,
      )
      expect(Object.fromEntries(ours)).toEqual(Object.fromEntries(theirs))
    },
  )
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
