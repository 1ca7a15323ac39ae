// Goal: a lease does not expire between two attempts to reach a server that is back. Method: a fake
// clock, and a network that refuses every connection.
import { expect, onTestFinished, test, vi } from 'vitest'
import { EtcdClient } from '../../../src/client/client.js'
import { leaseNowMs } from '../../../src/client/lease/lease-clock.js'
import { LeaseLife } from '../../../src/client/lease/lease-life.js'
import { Connection } from '../../../src/client/transport/endpoint-connection.js'
import { REFUSING_URL } from '../refusing-url.js'

const TTL_MS = 10_000

test('the client reconnects well within the time that a lease has left', async () => {
  const { setImmediate } = globalThis
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'hrtime', 'Date'] })
  const { open } = Connection.prototype
  let attempt: { readonly connection: Connection; readonly atMs: number } | undefined
  const opened = vi.spyOn(Connection.prototype, 'open').mockImplementation(function (
    this: Connection,
  ) {
    if (this.state === 'idle') attempt = { connection: this, atMs: leaseNowMs() }
    open.call(this)
  })
  const client = new EtcdClient({ endpoints: REFUSING_URL })
  onTestFinished(async () => {
    await client.close()
    opened.mockRestore()
    vi.useRealTimers()
  })
  const life = new LeaseLife(leaseNowMs() + TTL_MS)
  client.keepAlive(1n, { life })
  while (!life.lost.aborted) {
    await vi.advanceTimersByTimeAsync(10)
    while (attempt?.connection.state === 'connecting') await new Promise(setImmediate)
    const leftMs = life.untilMs - leaseNowMs()
    expect(leaseNowMs() - (attempt?.atMs ?? 0)).toBeLessThan(leftMs / 4 + 200)
  }
})
