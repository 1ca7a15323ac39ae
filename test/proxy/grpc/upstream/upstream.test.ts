// Goal: the proxy never reports DEADLINE_EXCEEDED before its caller's deadline, because Go's client
// would repeat a write. Method: a server that never responds, and a fake clock whose timers drop
// fractions of a millisecond, as those of Node.js do.
import { once } from 'node:events'
import { createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { METHODS } from '../../../../src/client/methods.js'
import { parseTimeout } from '../../../../src/net/grpc/timeout.js'
import { MemberKv } from '../../../../src/proxy/grpc/kv/kv-calls.js'
import { LeaseHolder } from '../../../../src/proxy/grpc/leasing/lease-holder.js'
import { LeasingProtocol } from '../../../../src/proxy/grpc/leasing/leasing-protocol.js'
import { KeyNamespace } from '../../../../src/proxy/grpc/upstream/key-namespace.js'
import { type Caller, Upstream } from '../../../../src/proxy/grpc/upstream/upstream.js'
import { MemoryLog } from '../../../api/v2/memory-log.js'

const TIMEOUT_MS = 200.9
const KEY = Buffer.from('key')

const put = (upstream: Upstream, caller: Caller): Promise<unknown> =>
  upstream.unary(METHODS.put.path, METHODS.put.request.encode({ key: KEY }), caller)

function waitForOwner(upstream: Upstream, caller: Caller): Promise<unknown> {
  const namespace = new KeyNamespace(new Uint8Array(0))
  const members = new MemberKv({ upstream, namespace, isOrdered: false })
  const protocol = new LeasingProtocol(Buffer.from('leases/'))
  const holder = new LeaseHolder({ upstream, namespace, members, protocol, log: new MemoryLog() })
  return holder.deletionOf(KEY, 1, caller)
}

test.each([
  ['for a member', put],
  ['for the owner of a leased key', waitForOwner],
])('a write that waits %s times out only after its deadline', async (_, write) => {
  const server = createServer()
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'hrtime', 'performance'] })
  const upstream = new Upstream({ endpoints: [`127.0.0.1:${port}`] })
  onTestFinished(async () => {
    await upstream.client.close()
    vi.useRealTimers()
    server.close()
  })

  const deadlineMs = performance.now() + TIMEOUT_MS
  const caller = { metadata: () => undefined, deadlineMs, isCancelled: false }
  const ending = write(upstream, caller).catch(({ status }) => ({
    status,
    isEarly: performance.now() < deadlineMs,
  }))
  const [stream, { 'grpc-timeout': sent = '1H' }] = await once(server, 'stream')
  stream.on('error', () => undefined)
  // The member would report the deadline too.
  expect(parseTimeout(sent)).toBeGreaterThanOrEqual(TIMEOUT_MS)
  await vi.advanceTimersByTimeAsync(Math.floor(TIMEOUT_MS))
  await vi.advanceTimersByTimeAsync(TIMEOUT_MS)
  expect(await ending).toEqual({ status: 4, isEarly: false })
})
