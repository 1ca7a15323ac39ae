// Goal: reads and a shutdown that overlap with the installation of a snapshot neither end the member nor give
// wrong data. Method: three members on a virtual clock; the test holds the installation while the old backend is closed.
import { expect, test, vi } from 'vitest'
import { ClientVersionCounts } from '../../../src/api/v3/client-version-counts.js'
import { kvMethods } from '../../../src/api/v3/kv/kv-service.js'
import { ResponseMemoryBudget } from '../../../src/api/v3/kv/response-memory-budget.js'
import type { ServiceContext } from '../../../src/api/v3/method.js'
import { bucketByte } from '../../../src/store/backend/buckets.js'
import { LIVE } from '../../../src/store/backend/engine-names.js'
import { RangeRequest, RangeResponse } from '../../../src/wire/rpc.js'
import { OPEN_ACCESS } from '../../api/v3/open-access.js'
import { PlayedCall } from '../../api/v3/played-call.js'
import { systemError } from '../../support/system-errors.js'
import { MemberGroup } from '../member-group.js'

/** A follower with 20 keys in its engine that lags too far for the leader's Raft log. */
async function laggingFollower() {
  const group = await MemberGroup.start(3, { settings: { catchUpEntries: 2 } })
  const follower = group.host(2)
  for (let count = 0; count < 20; count++) await group.put(0, `key${count}`)
  await group.advance(200)
  follower.member.dropCaches()
  follower.isCutOff = true
  for (let count = 0; count < 10; count++) await group.put(0, 'other')
  /** Runs the installation until the old backend is closed; the result continues it. */
  const beginInstallation = async (): Promise<() => Promise<void>> => {
    const { engines } = follower
    const open = engines.open.bind(engines)
    let resume = (): void => undefined
    const held = vi.spyOn(engines, 'open').mockImplementation((name, done) => {
      if (name === LIVE) resume = () => open(name, done)
      else open(name, done)
    })
    follower.isCutOff = false
    await group.advance(500)
    expect(follower.member.isInstallingSnapshot).toBe(true)
    return () => {
      held.mockRestore()
      resume()
      return group.advance(500)
    }
  }
  return { group, follower, beginInstallation }
}

test.each([
  'during',
  'after',
])('a range that continues %s the installation fails, and its retry succeeds', async (when) => {
  const { group, follower, beginInstallation } = await laggingFollower()
  const answers = new ResponseMemoryBudget()
  const context = {
    member: follower.member,
    access: OPEN_ACCESS,
    responseBudget: answers,
    requestBytesMax: 10_000,
    clientRequests: new ClientVersionCounts(),
  } as unknown as ServiceContext
  const list = async (): Promise<PlayedCall<RangeResponse>> => {
    const call = new PlayedCall(RangeResponse)
    const range = { key: Buffer.from('k'), rangeEnd: Buffer.from('l'), serializable: true }
    const [method] = kvMethods(context) as unknown as [{ handle(...given: unknown[]): void }]
    method.handle(RangeRequest.create(range), call)
    await group.advance(500)
    return call
  }
  // The list waits before it reads a chunk, as it does while other lists are served.
  const chunks: (() => void)[] = []
  const busy = vi
    .spyOn(answers.chunkSlots, 'acquire')
    .mockImplementation((_client, chunk) => void chunks.push(chunk))
  const interrupted = await list()
  busy.mockRestore()
  const endInstallation = await beginInstallation()
  if (when === 'after') await endInstallation()
  for (const chunk of chunks) chunk()
  await group.settle()
  expect([interrupted.ending, follower.endings]).toEqual(['14 etcdserver: server stopped', []])
  if (when === 'during') await endInstallation()
  expect((await list()).responses[0]?.kvs).toHaveLength(20)
})

test('a shutdown waits for the installation and closes the new backend', async () => {
  const { group, follower, beginInstallation } = await laggingFollower()
  const endInstallation = await beginInstallation()
  let isStopped = false
  follower.member.life.stop(() => {
    isStopped = true
  })
  await group.advance(3000)
  expect(isStopped).toBe(false)
  await endInstallation()
  expect([isStopped, follower.endings, follower.engines.openHandles]).toEqual([true, [], 0])
  const { member } = await group.restart(2)
  expect(member.currentRevision).toBe(group.host(0).member.currentRevision)
})

test('a shutdown ends although the installed backend cannot be read', async () => {
  const { group, follower, beginInstallation } = await laggingFollower()
  const { engines } = follower
  const open = engines.open.bind(engines)
  engines.open = (name, done) =>
    open(name, (failure, engine) => {
      if (name === LIVE && engine !== undefined) {
        const iterator = engine.iterator.bind(engine)
        engine.iterator = (range) =>
          range.start[0] !== bucketByte('lease')
            ? iterator(range)
            : {
                next: (_max, read) => setImmediate(read, systemError('EIO', 'read'), []),
                close: () => undefined,
              }
      }
      done(failure, engine)
    })
  const endInstallation = await beginInstallation()
  let isStopped = false
  follower.member.life.stop(() => {
    isStopped = true
  })
  await group.advance(3000)
  await endInstallation()
  expect([isStopped, follower.endings.length]).toEqual([true, 1])
})
