// Goal: callers that share a lease exclude each other, and leave no key behind. Method: a member in
// this process, and a transport that lets one transaction time out and applies it when the test says.
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { ClientError } from '../../../src/client/client-error.js'
import { DEADLINE_PASSED } from '../../../src/client/deadline.js'
import { METHODS } from '../../../src/client/methods.js'
import { connect, type SimpleClient } from '../../../src/client/simple-client.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from '../test-member.js'

type Apply = () => Promise<unknown>

let member: TestMember
let direct: SimpleClient

beforeAll(async () => {
  member = await startMember()
  direct = member.etcd().client({ timeoutMs: CALL_TIMEOUT_MS })
})
afterAll(() => member.stop())

async function setUp() {
  const timeouts: ((apply: Apply) => unknown)[] = []
  const client = connect({
    transport: {
      unary: async (method, request) => {
        const apply = () => direct.rpc.call(method, request)
        const onTimeout = method.path === METHODS.txn.path ? timeouts.shift() : undefined
        if (onTimeout === undefined) return apply()
        await onTimeout(apply)
        throw new ClientError(DEADLINE_PASSED)
      },
      stream: (method, options) =>
        direct.rpc.stream(method, options?.signal && { signal: options.signal }),
    },
  })
  const lease = await client.lease(600)
  onTestFinished(() => lease.revoke().then(() => client.close()))
  return { client, lease, timeouts }
}

const keyCount = (): Promise<number> => direct.count({ prefix: 'job/' })

test('callers with one lease enter one at a time, in order', async () => {
  const { client, lease } = await setUp()
  const steps: number[] = []
  const run = async (number: number): Promise<void> => {
    const lock = await client.lock('job', { lease })
    steps.push(number)
    expect(await client.tryLock('job', { lease })).toBeUndefined()
    steps.push(number)
    await lock.release()
    await lock.release()
  }
  await Promise.all([1, 2, 3].map(run))
  expect([steps, await keyCount()]).toEqual([[1, 1, 2, 2, 3, 3], 0])
})

test('a second campaign leaves the leader alone, and ends with its timeout or the lease', async () => {
  const { client, lease } = await setUp()
  const election = client.election('job')
  await election.campaign('first', { lease })
  const campaign = (timeoutMs: number) =>
    election.campaign('second', { lease, timeoutMs }).catch(({ code }) => code)
  const waiting = campaign(CALL_TIMEOUT_MS)
  expect(await campaign(20)).toBe('DEADLINE_EXCEEDED')
  expect((await election.leader())?.value).toBe('first')
  await lease.revoke()
  expect(await waiting).toBe('SESSION_EXPIRED')
})

test('a holder whose key was deleted can lock again', async () => {
  const { client, lease } = await setUp()
  const first = await client.lock('job', { lease })
  await direct.delete(first.key)
  await client.lock('job', { lease })
  await first.release()
  expect([await keyCount(), await client.tryLock('job', { lease })]).toEqual([1, undefined])
})

test('release deletes a key whose creation timed out', async () => {
  const { client, lease, timeouts } = await setUp()
  timeouts.push((apply) => apply())
  await (await client.lock('job', { lease })).release()
  expect(await keyCount()).toBe(0)
})

test('a key that is created after the release is deleted', async () => {
  const { client, lease, timeouts } = await setUp()
  const late = new Promise<Apply>((resolve) => timeouts.push(resolve))
  await (await client.lock('job', { lease })).release()
  expect(await (await late)()).toMatchObject({ succeeded: true })
  await expect.poll(keyCount).toBe(0)
})

test('a release that timed out is completed, and cannot affect the next holder', async () => {
  const { client, lease, timeouts } = await setUp()
  const first = await client.lock('job', { lease })
  const late = new Promise<Apply>((resolve) => timeouts.push(resolve))
  await expect(first.release()).rejects.toThrow(ClientError)
  const second = await client.lock('job', { lease })
  await (await late)()
  expect((await client.txn({ if: [second.held] })).succeeded).toBe(true)
})
