// Goal: a cancelled Snapshot call stops preparing its file, and a shutdown gives a retryable error.
// Method: call the handler with a fake store.
import { expect, test } from 'vitest'
import { ClientVersionCounts } from '../../../../src/api/v3/client-version-counts.js'
import { ResponseMemoryBudget } from '../../../../src/api/v3/kv/response-memory-budget.js'
import { snapshotMethod } from '../../../../src/api/v3/maintenance/snapshot-method.js'
import type { ServiceContext } from '../../../../src/api/v3/method.js'
import { V2Store } from '../../../../src/core/v2store/store.js'
import type { DatabaseFile } from '../../../../src/ports/key-value-engine.js'
import { SnapshotResponse } from '../../../../src/wire/rpc.js'
import { OPEN_ACCESS } from '../open-access.js'
import { PlayedCall } from '../played-call.js'

type Opened = (failure: Error | undefined, file: DatabaseFile | undefined) => void

function begin() {
  const call = new PlayedCall(SnapshotResponse)
  const seen = { isGivenUp: false, opened: (() => undefined) as Opened }
  const openDatabaseFile = (opened: Opened) => {
    seen.opened = opened
    return () => {
      seen.isGivenUp = true
    }
  }
  const auth = { isEnabled: false, revision: 1, accountOf: () => undefined }
  const backend = { whole: { openDatabaseFile } }
  const beginWork = () => () => undefined
  const membership = { version: { major: 3, minor: 7, patch: 0, preRelease: '' } }
  const state = { isServing: true, leaderId: 1n, isLearner: false }
  const member = { ...state, auth, backend, beginWork, membership, state: { v2: new V2Store() } }
  const context = {
    member,
    access: OPEN_ACCESS,
    clientRequests: new ClientVersionCounts(),
    responseBudget: new ResponseMemoryBudget(),
  }
  const method = snapshotMethod(context as unknown as ServiceContext)
  if (method.kind !== 'server-stream') throw new Error('answers with a stream')
  method.handle({}, call as never)
  return { call, seen, member }
}

test('cancelling the call aborts the preparation of the snapshot', () => {
  const { call, seen } = begin()
  expect(seen.isGivenUp).toBe(false)
  call.cancel()
  expect(seen.isGivenUp).toBe(true)
})

test('a shutdown before or during the transfer fails the call with UNAVAILABLE', async () => {
  const early = begin()
  early.member.isServing = false
  early.seen.opened(new Error('Database is not open'), undefined)
  expect(early.call.ending).toBe('14 etcdserver: server stopped')

  const late = begin()
  const next = () => Promise.reject(new Error('the thread has ended'))
  late.member.isServing = false
  late.seen.opened(undefined, { bytes: 1, next, close: () => undefined })
  await expect.poll(() => late.call.ending).toBe('14 etcdserver: server stopped')
})

test('each chunk carries the storage version', async () => {
  const { call, seen } = begin()
  const parts = [Uint8Array.of(1, 2, 3)]
  const next = async () => parts.pop()
  seen.opened(undefined, { bytes: 3, next, close: () => undefined })
  await expect.poll(() => call.ending).toBe('ended')
  expect(call.responses.map(({ blob, version }) => [blob.length, version])).toEqual([
    [3, '3.7.0'],
    [32, '3.7.0'],
  ])
})

test('an unreadable backend fails the call with the cause', () => {
  const { call, seen } = begin()
  seen.opened(new Error('a block is damaged'), undefined)
  expect(call.ending).toBe('2 a block is damaged')
})
