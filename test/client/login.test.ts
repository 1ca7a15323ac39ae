// Goal: with a password function, a rotation costs no leadership and no watch. Method: change the
// password in a member first, and in the function only after logins have failed.
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import type { PasswordSource } from '../../src/client/login.js'
import { METHODS } from '../../src/client/methods.js'
import { connect, type SimpleClient } from '../../src/client/simple-client.js'
import { until } from '../support/until.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from './test-member.js'

let member: TestMember
let root: SimpleClient
const login = (user: string, password: string | PasswordSource): SimpleClient =>
  connect({ endpoints: member.url, timeoutMs: CALL_TIMEOUT_MS, user, password })

beforeAll(async () => {
  member = await startMember({ bcryptCost: 4 })
  root = login('root', 'one')
  await root.rpc.call(METHODS.roleAdd, { name: 'root' })
  for (const name of ['root', 'ann']) {
    await root.rpc.call(METHODS.userAdd, { name, password: 'one' })
    await root.rpc.call(METHODS.userGrantRole, { user: name, role: 'root' })
  }
  await root.rpc.call(METHODS.authEnable, {})
})
afterAll(() => root.close().then(member.stop))

test('a leadership and a watch outlast a rotation, and a failure of the function', async () => {
  const password = vi.fn(async () => 'one')
  const ann = login('ann', password)
  onTestFinished(() => ann.close())
  const leadership = await ann.election('e').campaign('ann', { ttlSeconds: 3600 })
  const changes = ann.watch('k')
  await changes.ready()
  password.mockClear().mockRejectedValueOnce(new Error('the secret store is down'))
  await root.rpc.call(METHODS.userChangePassword, { name: 'ann', password: 'two' })
  await root.put('k', 'during the rotation')
  const renewal = ann.rpc.keepAliveOnce(BigInt(leadership.toJSON().lease))
  await until(() => password.mock.calls.length >= 3)
  password.mockResolvedValue('two')
  expect((await changes[Symbol.asyncIterator]().next()).value).toMatchObject({
    value: 'during the rotation',
  })
  expect((await renewal).TTL).toBe(3600)
  await leadership.proclaim('still ann')
  expect(leadership.lost.aborted).toBe(false)
})

test.each([
  [() => 'wrong', 'authentication failed'],
  [() => Promise.reject(new Error('no file')), 'the password function failed: no file'],
  [() => 1234 as never, 'the password function failed: it must return a string'],
])('a first login fails at once (%#)', async (password, message) => {
  const client = login('root', password)
  onTestFinished(() => client.close())
  await expect(client.get('k')).rejects.toThrow(message)
  await expect(client.watch('k').ready()).rejects.toThrow(message)
})
