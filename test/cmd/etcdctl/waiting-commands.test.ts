// Goal: long-running commands print their events. Method: run them on an in-process member, and
// stop them once they have printed the expected output.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { bytesFromText } from '../../../src/base/bytes/byte-text.js'
import { prefixEnd } from '../../../src/base/prefix-end.js'
import { CommandFailure } from '../../../src/cli/command-failure.js'
import { EtcdClient } from '../../../src/client/client.js'
import { METHODS } from '../../../src/client/methods.js'
import { runLoad } from '../../../src/cmd/etcdctl/commands/check/load-generator.js'
import { runEtcdctl } from '../../../src/cmd/etcdctl/program.js'
import { RangeRequest } from '../../../src/wire/rpc.js'
import { startMember, type TestMember } from '../../client/test-member.js'
import { RecordedConsole } from './recorded-console.js'

let member: TestMember
beforeAll(async () => {
  member = await startMember()
})
afterAll(() => member.stop())

/** A busy machine may need seconds. */
const WAIT_OPTIONS = { timeout: 10_000 }

/** A running command, its output so far, and a way to stop it. */
function begin(line: string) {
  const console = new RecordedConsole()
  let end: () => void = () => undefined
  const interrupted = new Promise<never>((_, reject) => {
    end = () => reject(new CommandFailure('', 130))
  })
  const environment = { ETCDCTL_ENDPOINTS: member.url }
  const code = runEtcdctl(line.split(' '), { console, environment, interrupted })
  const stop = (): Promise<number> => {
    end()
    return code
  }
  return { console, code, stop }
}

test('elect -l prints the leader, and a second candidate waits', async () => {
  const observer = begin('elect e -l')
  const first = begin('elect e one')
  await expect.poll(() => first.console.stdout, WAIT_OPTIONS).toMatch(/^e\/[0-9a-f]+\none\n$/)
  await expect.poll(() => observer.console.stdout, WAIT_OPTIONS).toBe(first.console.stdout)
  const second = begin('elect e two')
  expect(second.console.stdout).toBe('')
  expect([await second.stop(), await first.stop(), await observer.stop()]).toEqual([130, 130, 130])
})

test('lock without a command prints its key, and holds the lock until it is stopped', async () => {
  const holder = begin('lock held')
  await expect.poll(() => holder.console.stdout, WAIT_OPTIONS).toMatch(/^held\/[0-9a-f]+\n\n$/)
  expect(await holder.stop()).toBe(130)
})

test.each([
  ['lock gone', 'session expired'],
  ['elect gone one', 'elect: session expired'],
])('%s fails when its key is deleted', async (line, message) => {
  const holder = begin(line)
  await expect.poll(() => holder.console.stdout, WAIT_OPTIONS).toMatch(/^gone\//)
  await member.etcd().client().delete({ prefix: 'gone/' })
  expect([await holder.code, holder.console.stderr]).toEqual([1, `Error: ${message}\n`])
})

test.each(['0', '50ms'])('lock --timeout %s gives up, and leaves no key', async (timeout) => {
  const name = `busy${timeout}`
  const holder = begin(`lock ${name} --timeout ${timeout}`)
  await expect.poll(() => holder.console.stdout, WAIT_OPTIONS).toMatch(/^busy/)
  const second = begin(`lock ${name} --timeout ${timeout}`)
  expect([await second.code, second.console.stdout]).toEqual([75, ''])
  expect(
    await member
      .etcd()
      .client()
      .count({ prefix: `${name}/` }),
  ).toBe(1)
  await holder.stop()
})

test('lock --timeout acquires a lock that is released in time', async () => {
  const client = member.etcd().client()
  const held = await client.lock('soon')
  const waiter = begin('lock soon --timeout 1h')
  await expect.poll(() => client.count({ prefix: 'soon/' }), WAIT_OPTIONS).toBe(2)
  await held.release()
  await expect.poll(() => waiter.console.stdout, WAIT_OPTIONS).toMatch(/^soon\//)
  await waiter.stop()
})

test.runIf(process.platform === 'linux')(
  'lock stops its command and the descendants when the lock is lost',
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'etcdctl-lock-'))
    onTestFinished(() => rmSync(directory, { recursive: true }))
    // The command exits with 0 on SIGTERM. Its child and its grandchild ignore SIGTERM.
    const script = `cd ${directory}
    trap ': >terminated; exit 0' TERM
    /bin/sh -c 'trap "" TERM; /bin/sleep 600 & echo $$ $! >pids; wait' &
    wait`
    writeFileSync(join(directory, 'job'), script)
    const holder = begin(`lock job -- /bin/sh ${join(directory, 'job')}`)
    const read = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '')
    const pids = (): string[] => read(join(directory, 'pids')).match(/\d+/g) ?? []
    const running = (): string[] =>
      pids().filter((pid) => /\) [^Z]/.test(read(`/proc/${pid}/stat`)))
    await expect.poll(running).toHaveLength(2)
    const kill = vi.spyOn(process, 'kill')
    onTestFinished(() => kill.mockRestore())
    await member.etcd().client().delete({ prefix: 'job/' })
    expect(await holder.code).toBe(1)
    expect(holder.console.stderr).toMatch(/^Error: the lock was lost .* the key was deleted/)
    expect(existsSync(join(directory, 'terminated'))).toBe(true)
    await expect.poll(running).toEqual([])
    // No parent runs while its child is stopped, because `sudo` would then stop etcdctl.
    const receivers = (signal: string): number[] =>
      kill.mock.calls
        .filter((call) => call[1] === signal)
        .map(([pid]) => pid)
        .slice(0, 3)
    expect(receivers('SIGCONT')).toEqual(receivers('SIGSTOP').reverse())
  },
)

test('the load generator puts the requested number of keys, and counts failures', async () => {
  const clients = [1, 2, 3].map(() => new EtcdClient({ endpoints: [member.url] }))
  const options = { prefix: 'load/', keyBytes: 20, valueBytes: 3 }
  const { failures } = await runLoad({ ...options, clients, puts: 25 })
  expect(failures.size).toBe(0)
  const key = bytesFromText('load/')
  const request = RangeRequest.create({ key, rangeEnd: prefixEnd(key), countOnly: true })
  expect(await clients[0]?.call(METHODS.range, request)).toMatchObject({ count: 25 })
  await Promise.all(clients.map((client) => client.close()))
  const closed = await runLoad({ ...options, clients, puts: 4 })
  expect([...closed.failures.values()].reduce((sum, count) => sum + count, 0)).toBe(4)
})
