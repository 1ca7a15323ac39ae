/** Tests that watches and leases survive lost connections, with a relay that cuts them. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { revision } from '../../src/base/ids.js'
import { EtcdClient } from '../../src/client/client.js'
import { METHODS } from '../../src/client/methods.js'
import { sleep } from '../../src/platform/timers.js'
import { withEnoughTime } from '../support/with-enough-time.js'
import { startTcpRelay, type TcpRelay } from './tcp-relay.js'
import { startMember, type TestMember } from './test-member.js'

const utf8 = (text: string): Uint8Array => Buffer.from(text, 'utf8')
const textOf = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString()

let member: TestMember
let relay: TcpRelay
/** One client connects through the relay, the other directly. */
let client: EtcdClient
let direct: EtcdClient

beforeAll(async () => {
  member = await startMember()
  relay = await startTcpRelay(member.url)
  client = new EtcdClient({ endpoints: [relay.url] })
  direct = new EtcdClient({ endpoints: [member.url] })
})
afterAll(async () => {
  await Promise.all([client.close(), direct.close()])
  await relay.stop()
  await member.stop()
})

const put = (key: string, value: string) =>
  direct.call(METHODS.put, { key: utf8(key), value: utf8(value) })

test('a watch has no gaps or duplicates across repeated disconnects', async () => {
  const watch = client.watch({ key: utf8('cut'), prevKv: true })
  await watch.created()
  const count = 40
  const writing = (async () => {
    for (let at = 0; at < count; at += 1) {
      await put('cut', String(at))
      if (at % 8 === 3) relay.cut()
      if (at % 4 === 0) await sleep(15)
    }
  })()
  const seen: string[] = []
  for await (const { events } of watch) {
    for (const { kv } of events) seen.push(textOf(kv?.value))
    if (seen.length >= count) break
  }
  await writing
  expect(seen).toEqual(Array.from({ length: count }, (_, at) => String(at)))
})

test('a watch gets an event that occurred while it was disconnected, even its first', async () => {
  const watch = client.watch({ key: utf8('dark') })
  await watch.created()
  await relay.setOpen(false)
  await put('dark', 'unseen')
  await relay.setOpen(true)
  for await (const { events } of watch) {
    expect(events.map(({ kv }) => textOf(kv?.value))).toEqual(['unseen'])
    break
  }
})

test('a watch from a compacted revision is cancelled with the compact revision', async () => {
  await put('old', '1')
  const { header } = await put('old', '2')
  await direct.call(METHODS.compact, { revision: revision(header?.revision ?? 0) })
  const responses = []
  for await (const response of client.watch({ key: utf8('old'), startRevision: revision(1) }))
    responses.push(response)
  expect(responses).toMatchObject([{ canceled: true, compactRevision: header?.revision }])
})

test('a watch reports its progress on request', async () => {
  const watch = client.watch({ key: utf8('quiet') })
  const { header } = await put('other', '1')
  await watch.requestProgress()
  for await (const response of watch) {
    expect(response.events).toEqual([])
    expect(response.header?.revision).toBe(header?.revision)
    break
  }
})

test('a watch ends normally when cancelled, and throws when its signal is aborted', async () => {
  const watch = client.watch({ key: utf8('x') })
  await watch.created()
  setTimeout(() => watch.cancel(), 20)
  for await (const response of watch) expect(response).toBeUndefined()
  const reading = async () => {
    for await (const response of client.watch(
      { key: utf8('x') },
      { signal: AbortSignal.timeout(20) },
    ))
      expect(response).toBeUndefined()
  }
  await expect(reading()).rejects.toMatchObject({ name: 'ClientError', status: 1 })
})

/** Both tests wait for a lease TTL, so they run concurrently with a relay each. */
describe.concurrent('a lease is kept alive', () => {
  test('across a disconnect, until it is revoked', async () => {
    await withEnoughTime(async (scale) => {
      const { ID: lease } = await direct.call(METHODS.leaseGrant, { TTL: 2 * scale })
      const alive = client.keepAlive(lease)
      await sleep(1000 * scale)
      relay.cut()
      await sleep(2500 * scale)
      const { TTL } = await direct.call(METHODS.leaseTimeToLive, { ID: lease })
      expect(TTL).toBeGreaterThanOrEqual(0)
      await direct.call(METHODS.leaseRevoke, { ID: lease })
      let renewals = 0
      for await (const response of alive) {
        expect(response).toMatchObject({ ID: lease, TTL: 2 * scale })
        renewals += 1
      }
      expect(renewals).toBeGreaterThanOrEqual(4)
    })
  })

  test('by a retry after the server hung', async () => {
    await withEnoughTime(async (scale) => {
      const hanging = await startTcpRelay(member.url)
      const other = new EtcdClient({ endpoints: [hanging.url] })
      const { ID: lease } = await direct.call(METHODS.leaseGrant, { TTL: 4 * scale })
      let renewals = 0
      for await (const _ of other.keepAlive(lease)) {
        renewals += 1
        if (renewals === 2) break
        hanging.setHung(true)
        // The next renewal is sent after a third of the TTL, and times out after another third.
        await sleep(2900 * scale)
        hanging.setHung(false)
      }
      await other.close()
      await hanging.stop()
      expect(renewals).toBe(2)
    })
  })
})
