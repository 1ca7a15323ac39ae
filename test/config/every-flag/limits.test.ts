// Goal: each limit flag takes effect at its value. Method: send a member with the flag a call just
// beyond the limit.
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { METHODS } from '../../../src/client/methods.js'
import { startWith } from './running.js'

const key = new TextEncoder().encode('k')
const put = { requestPut: { key } } as never

/** The peer URL of a member that never responds: a server started by this test. */
async function silentMember(): Promise<{ readonly peerURLs: readonly string[] }> {
  const server = createServer((socket) => {
    socket.on('error', () => undefined).resume()
    onTestFinished(() => void socket.destroy())
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => void server.close())
  return { peerURLs: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`] }
}

test('--max-txn-ops rejects a larger transaction', async () => {
  const { client } = await startWith(['--max-txn-ops=1'])
  const { rpc } = client
  await rpc.call(METHODS.txn, { success: [put] })
  await expect(rpc.call(METHODS.txn, { success: [put, put] })).rejects.toThrow(
    'too many operations',
  )
})

test('--max-request-bytes rejects a larger request', async () => {
  const { client } = await startWith(['--max-request-bytes=1000'])
  await client.put('k', 'x'.repeat(900))
  await expect(client.put('k', 'x'.repeat(1001))).rejects.toThrow('request is too large')
})

test('--quota-backend-bytes rejects a write beyond the quota', async () => {
  const { client } = await startWith(['--quota-backend-bytes=1'])
  await expect(client.put('k', 'v')).rejects.toThrow('database space exceeded')
})

test('--max-learners rejects a further learner', async () => {
  const { client } = await startWith(['--max-learners=2'])
  const add = async () =>
    client.rpc.call(METHODS.memberAdd, { ...(await silentMember()), isLearner: true })
  await add()
  await add()
  await expect(add()).rejects.toThrow('too many learner members')
})

test.each([
  ['--strict-reconfig-check=true', 'not enough started members'],
  ['--strict-reconfig-check=false', 'timed out'],
])('%s', async (flag, wanted) => {
  const { client } = await startWith([flag, '--heartbeat-interval=10', '--election-timeout=100'])
  await client.rpc.call(METHODS.memberAdd, await silentMember())
  // The second of two members is unresponsive, so a change that is attempted cannot commit.
  await expect(client.rpc.call(METHODS.memberAdd, await silentMember())).rejects.toThrow(wanted)
})
