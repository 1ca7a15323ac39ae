// Goal: every kind of call passes the same checks in the same order, and a rejected call is not
// handled. Method: one method of each kind, called without sockets, with checks that record their
// invocation.
import { setImmediate as setImmediatePassed } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { Access } from '../../../src/api/v3/access.js'
import { ClientVersionCounts } from '../../../src/api/v3/client-version-counts.js'
import { bidiStream, type ServiceContext, serverStream, unary } from '../../../src/api/v3/method.js'
import type { ErrorCode } from '../../../src/base/errors.js'
import { ClientTable } from '../../../src/net/clients/client-table.js'
import { WAITING_CALLS_MAX } from '../../../src/net/clients/client-throttles.js'
import { MemoryChannel } from '../../../src/net/grpc/memory-channel.js'
import { StatusRequest, StatusResponse } from '../../../src/wire/rpc.js'
import { called } from './local-member.js'

const KINDS = ['Unary', 'Download', 'Chat'] as const
const codecs = { request: StatusRequest, response: StatusResponse }

/** Returns the checks that one call passed, and its outcome. */
async function pass(
  kind: (typeof KINDS)[number],
  refusing: {
    authentication?: ErrorCode
    authorization?: ErrorCode
    isStopped?: boolean
    /** The caller's token is known once the member has caught up. */
    isAhead?: boolean
    /** The client cancels at once. */
    isLeft?: boolean
    /** The method authorizes in its handler, and the caller is blocked until the call waits. */
    isBlocked?: boolean
    /** Default: 1. */
    requestCount?: number
  } = {},
): Promise<string[]> {
  const story: string[] = []
  let isInStep = false
  const access: Access = {
    authenticate: (call) => {
      story.push(`authenticate ${call.metadata('token')}`)
      if (refusing.isAhead === true && !isInStep) return 'INVALID_AUTH_TOKEN'
      return refusing.authentication ?? { username: 'ann', authRevision: 1 }
    },
    authorize: ({ username }, path) => {
      story.push(`authorize ${username} ${path.slice(path.lastIndexOf('/') + 1)}`)
      return username === '' && refusing.isBlocked !== true ? 'USER_EMPTY' : refusing.authorization
    },
    isTokenAhead: () => refusing.isAhead === true && !isInStep,
  }
  const member = {
    isServing: refusing.isStopped !== true,
    isLearner: false,
    leaderId: 1n,
    linearize: (done: (failure: ErrorCode | undefined) => void) => {
      story.push('in step')
      isInStep = true
      setImmediate(() => done(undefined))
    },
  }
  const clientRequests = new ClientVersionCounts()
  const context = { member, access, clientRequests } as unknown as ServiceContext
  const handled = (): void => {
    story.push('handled')
  }
  const methods = [
    unary(context, '/etcdserverpb.Test/Unary', codecs, (_request, call) => {
      handled()
      call.reply({})
    }),
    serverStream(context, '/etcdserverpb.Test/Download', codecs, (_request, call) => {
      handled()
      call.end()
    }),
    bidiStream(context, '/etcdserverpb.Test/Chat', codecs, (call) => {
      handled()
      return { onRequest: () => undefined, onRequestsEnd: () => call.end() }
    }),
  ]
  const observer = {
    started: () => undefined,
    received: () => undefined,
    sent: () => undefined,
    handled: (_method: unknown, status: number) => story.push(`measured ${status}`),
  }
  const channel = new MemoryChannel({ methods, observer })
  const clients = new ClientTable(() => 0)
  const block = { user: 'ann', host: '', callsPerSecond: 0, durationMs: 1 }
  if (refusing.isBlocked === true) clients.throttles.set(block)
  const stream = channel.stream(called(`Test/${kind}`, StatusRequest, StatusResponse), {
    metadata: { token: 't' },
    connection: clients.connect({}),
  })
  for (let at = 0; at < (refusing.requestCount ?? 1); at++) await stream.send({})
  await stream.end()
  if (refusing.isBlocked === true) {
    await setImmediatePassed()
    story.push(`${clients.throttles.list()[0]?.waitingCalls} waiting`)
    clients.throttles.set({ ...block, durationMs: 0 })
  }
  if (refusing.isLeft === true) stream.cancel()
  try {
    for await (const _response of stream.responses);
  } catch (error) {
    story.push((error as Error).message)
  }
  await setImmediatePassed()
  return story
}

/**
 * These are authenticated once, before the handler runs; a request stream is authenticated with
 * each request.
 */
const OF_ONE_REQUEST = ['Unary', 'Download'] as const

test.each(KINDS)('%s: authenticated, authorized, handled, measured', async (kind) => {
  expect(await pass(kind)).toEqual([
    'authenticate t',
    `authorize ann ${kind}`,
    'handled',
    'measured 0',
  ])
})

test.each(KINDS)('%s: a stopping member handles no call', async (kind) => {
  expect(await pass(kind, { isStopped: true })).toEqual([
    'measured 14',
    'etcdserver: server stopped',
  ])
})

test.each(OF_ONE_REQUEST)('%s: a call that fails a check is not handled', async (kind) => {
  expect(await pass(kind, { authentication: 'INVALID_AUTH_TOKEN' })).toEqual([
    'authenticate t',
    `authorize  ${kind}`,
    'measured 16',
    'etcdserver: invalid auth token',
  ])
  expect(await pass(kind, { authorization: 'PERMISSION_DENIED' })).toEqual([
    'authenticate t',
    `authorize ann ${kind}`,
    'measured 7',
    'etcdserver: permission denied',
  ])
})

test.each(
  OF_ONE_REQUEST,
)('%s: a new token does not evade the throttle of its user', async (kind) => {
  expect((await pass(kind, { isAhead: true, isBlocked: true })).slice(-5)).toEqual([
    '1 waiting',
    'authenticate t',
    `authorize ann ${kind}`,
    'handled',
    'measured 0',
  ])
})

test('a throttled stream ends after its waiting requests, or fails if it has too many', async () => {
  expect((await pass('Chat', { isBlocked: true })).slice(-2)).toEqual(['1 waiting', 'measured 0'])
  const flooded = await pass('Chat', { isBlocked: true, requestCount: WAITING_CALLS_MAX + 1 })
  expect(flooded.at(-1)).toBe('etcdserver: too many requests')
})

test('a call with a token just issued by another member waits until this member has caught up', async () => {
  for (const kind of OF_ONE_REQUEST) {
    expect(await pass(kind, { isAhead: true })).toEqual([
      'authenticate t',
      `authorize  ${kind}`,
      'in step',
      'authenticate t',
      `authorize ann ${kind}`,
      'handled',
      'measured 0',
    ])
  }
  expect(await pass('Chat', { isAhead: true })).toEqual([
    'in step',
    'authenticate t',
    'authorize ann Chat',
    'handled',
    'measured 0',
  ])
})

test.each(
  KINDS,
)('%s: a call that is cancelled while the member catches up is not handled', async (kind) => {
  const story = await pass(kind, { isAhead: true, isLeft: true })
  expect(story).toContain('in step')
  expect(story).toContain('measured 1')
  expect(story).not.toContain('handled')
})
