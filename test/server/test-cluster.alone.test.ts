// Goal: a test cluster works under fake timers, and leaves nothing behind. Method: the bundle, which is what users load and what
// is bound to the real timers, is loaded after the timers have been faked.
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { METHODS } from '../../src/client/methods.js'
import { socketTmpdir } from '../../src/platform/sockets/local-socket.js'

const load = (): typeof import('../../src/index.js') =>
  createRequire(import.meta.url)('../../dist/bundle/index.cjs')

afterEach(() => void vi.useRealTimers())

test('a cluster starts, restarts a member and stops while time is faked', async () => {
  vi.useFakeTimers({ now: 0 })
  const cluster = await load().TestCluster.start({ size: 3 })
  const { endpoints } = cluster
  const etcd = cluster.client({ timeoutMs: 60_000 })
  const lease = await etcd.lease(600)
  await etcd.put('k', 'v', { lease })
  vi.advanceTimersByTime(3_600_000)
  await cluster.stopMember(0)
  await cluster.startMember(0)
  expect(cluster.endpoints).toEqual(endpoints)
  expect((await etcd.get('k'))?.value).toBe('v')
  expect(lease.lost.aborted).toBe(false)
  expect(vi.getTimerCount()).toBe(0)
  const { members } = await etcd.rpc.call(METHODS.memberList, {})
  const name = /etcd-test-\w+/.exec(members[0]?.peerURLs[0] ?? '')?.[0]
  const directory = join(socketTmpdir(), String(name))
  expect(existsSync(directory)).toBe(true)
  await cluster[Symbol.asyncDispose]()
  expect(existsSync(directory)).toBe(false)
  await expect(etcd.get('k')).rejects.toThrow('the client connection is closing')
})

test('invalid options are rejected', async () => {
  const { TestCluster } = load()
  await expect(TestCluster.start({ size: 0 })).rejects.toThrow('size must be an integer')
  await expect(TestCluster.start({ dataDir: 'd' } as object)).rejects.toThrow('"dataDir" cannot')
  await expect(TestCluster.start({ size: 3, sise: 3 } as object)).rejects.toThrow('no such setting')
})
