// Goal: unauthorized callers cannot exhaust the memory of a lagging member. Method: a member that
// catches up only when the test lets it.
import { expect, test } from 'vitest'
import { proposeAllowed } from '../../../../src/api/v3/auth/permission-checks.js'
import { ANONYMOUS } from '../../../../src/core/auth/authorize.js'
import { PutRequest, PutResponse } from '../../../../src/wire/rpc.js'
import { PlayedCall } from '../played-call.js'

const MEGABYTE = 1024 * 1024

test('denied requests count as pending reads of their size until the second check', () => {
  const waiting: (() => void)[] = []
  const member = {
    auth: { isEnabled: true },
    authorize: () => 'PERMISSION_DENIED',
    linearize: (done: (failure?: string) => void, _nowMs: unknown, bytes: number) =>
      (waiting.length + 1) * bytes > 64 * MEGABYTE ? done('TOO_MANY_REQUESTS') : waiting.push(done),
  }
  const context = { member, access: { authenticate: () => ANONYMOUS } }
  const failures: number[] = []
  const call = {
    onCancel: () => undefined,
    fail: ({ status }: { status: number }) => failures.push(status),
  }
  const request = PutRequest.create({ key: new Uint8Array([1]), value: new Uint8Array(MEGABYTE) })
  const change = {
    requested: { operation: 'put', request },
    encoded: PutRequest.encode(request),
    caller: ANONYMOUS,
  }
  const ask = (): void =>
    proposeAllowed(context as never, call as never, change as never, () => undefined)
  for (let count = 0; count < 100; count++) ask()
  expect(waiting.length).toBeGreaterThan(50)
  expect(waiting.length).toBeLessThan(65)
  expect(failures).toEqual(Array(100 - waiting.length).fill(2))
  for (const inStep of waiting.splice(0)) inStep()
  expect(failures.filter((status) => status === 7).length).toBeGreaterThan(50)
  ask()
  expect(waiting).toHaveLength(1)
})

test('a request that is cancelled before the second check is not proposed', () => {
  const waiting: (() => void)[] = []
  const proposed: unknown[] = []
  let refusal: string | undefined = 'PERMISSION_DENIED'
  const member = {
    auth: { isEnabled: true },
    authorize: () => refusal,
    linearize: (done: (failure: undefined) => void) => waiting.push(() => done(undefined)),
    propose: (operation: unknown) => proposed.push(operation),
  }
  const context = { member, access: { authenticate: () => ANONYMOUS } }
  const request = PutRequest.create({ key: new Uint8Array([1]), value: new Uint8Array(MEGABYTE) })
  const requested = { operation: 'put', request }
  const change = { requested, encoded: PutRequest.encode(request), caller: ANONYMOUS }
  for (let count = 0; count < 100; count++) {
    const call = new PlayedCall(PutResponse)
    proposeAllowed(context as never, call, change as never, () => undefined)
    call.cancel()
  }
  expect(waiting).toHaveLength(100)
  refusal = undefined
  for (const caughtUp of waiting) caughtUp()
  expect(proposed).toEqual([])
})
