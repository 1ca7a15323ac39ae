// Goal: the backend, compaction and corruption-check flags take effect. Method: members with short
// intervals and low limits, checked by their logs, metrics and data.
import { expect, onTestFinished, test, vi } from 'vitest'
import { METHODS } from '../../../src/client/methods.js'
import { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import type { Member } from '../../../src/member/member.js'
import { AutoCompactor } from '../../../src/server/maintenance/auto-compactor.js'
import { CompactionRequest } from '../../../src/wire/rpc.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { configOf, given } from '../given.js'
import { type Running, startWith } from './running.js'

async function figure({ url }: Running, name: string): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text()
  return Number(new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1])
}

test('--snapshot-count triggers a snapshot after that many entries', async () => {
  const { client, line } = await startWith(['--snapshot-count=5'])
  for (let at = 0; at < 5; at++) await client.put('k', String(at))
  await line('saved snapshot')
})

test('--backend-batch-limit and --backend-batch-interval trigger backend commits', async () => {
  const commits = 'etcd_disk_backend_commit_duration_seconds_count'
  const slow = await startWith(['--backend-batch-interval=1h', '--backend-batch-limit=20'])
  const before = await figure(slow, commits)
  await slow.client.put('k', 'v')
  // Longer than the default interval.
  await new Promise((done) => setTimeout(done, 1500))
  expect(await figure(slow, commits)).toBe(before)
  for (let at = 0; at < 20; at++) await slow.client.put('k', 'v')
  await expect.poll(() => figure(slow, commits)).toBeGreaterThan(before)
  const quick = await startWith(['--backend-batch-interval=5ms'])
  const quickBefore = await figure(quick, commits)
  await quick.client.put('k', 'v')
  await expect.poll(() => figure(quick, commits)).toBeGreaterThan(quickBefore)
})

test('--compaction-batch-limit and --compaction-sleep-interval slow a compaction down', async () => {
  const compacting = async (...flags: string[]) => {
    const running = await startWith(flags)
    for (let at = 0; at < 10; at++) await running.client.put(`k${at % 5}`, 'v')
    await running.client.rpc.call(METHODS.compact, { revision: 11 as never })
    return running
  }
  const compactSome = vi.spyOn(MvccStore.prototype, 'compactSome')
  onTestFinished(() => compactSome.mockRestore())
  const slow = await compacting('--compaction-batch-limit=1', '--compaction-sleep-interval=1h')
  await (await compacting('--compaction-batch-limit=1')).line('finished scheduled compaction')
  expect(slow.server.member.store.isCompacting).toBe(true)
  expect(new Set(compactSome.mock.calls.flat())).toEqual(new Set([1]))
})

test('--auto-compaction-mode=periodic compacts old revisions', async () => {
  const { client, line } = await startWith(['--auto-compaction-retention=500ms'])
  for (const value of ['old', 'new']) await client.put('k', value)
  await line('completed auto periodic compaction')
  const early = () => client.get('k', { revision: 2 }).catch((error: Error) => error.message)
  await expect.poll(early, { timeout: 5000 }).toContain('has been compacted')
})

test('--auto-compaction-mode=revision keeps --auto-compaction-retention revisions', () => {
  vi.useFakeTimers({ toFake: ['setInterval'] })
  onTestFinished(() => void vi.useRealTimers())
  const { autoCompaction } = configOf(
    given(['--auto-compaction-mode=revision', '--auto-compaction-retention=5']),
  )
  if (autoCompaction.kind === 'off') throw new Error('it is off')
  const asked: number[] = []
  const propose = (_operation: string, encoded: Uint8Array): void =>
    void asked.push(CompactionRequest.decode(encoded).revision)
  const member = { isLeader: true, currentRevision: 12, propose } as unknown as Member
  const compactor = new AutoCompactor(member, autoCompaction, new MemoryLog())
  vi.advanceTimersByTime(300_000)
  compactor.stop()
  expect(asked).toEqual([7])
})

test.each([
  ['--experimental-initial-corrupt-check', 'initial corruption checking passed'],
  ['--feature-gates=InitialCorruptCheck=true', 'initial corruption checking passed'],
  ['--corrupt-check-time=50ms', 'finished peer corruption check'],
])('%s', async (flag, message) => {
  const { server, dataDir } = await startWith([flag])
  await server.stop()
  const { line } = await startWith([flag], dataDir)
  await line(message)
})

test('--compact-hash-check-time starts the check if its feature gate is enabled', async () => {
  const gate = '--feature-gates=CompactHashCheck=true'
  const running = await startWith([gate, '--compact-hash-check-time=50ms'])
  await running.line('starting compact hash check')
  const shown = 'etcd_server_feature_enabled\\{name="CompactHashCheck",stage="ALPHA"\\}'
  expect(await figure(running, shown)).toBe(1)
})

test('--bootstrap-defrag-threshold-megabytes skips a defragmentation below the threshold', async () => {
  const { line } = await startWith(['--bootstrap-defrag-threshold-megabytes=100'])
  await line('Skipping defragmentation')
})

test('--experimental-stop-grpc-service-on-defrag changes the gRPC health status', async () => {
  const { client, lines } = await startWith(['--experimental-stop-grpc-service-on-defrag'])
  await client.rpc.call(METHODS.defragment, {})
  const changes = lines.filter(({ message }) => message === 'grpc service status changed')
  // Testcontainers waits for the first line.
  expect(changes[0]?.fields).toEqual({ service: '', status: 'SERVING' })
  expect(changes.map(({ fields }) => fields.reason)).toContain('defrag is active')
})
