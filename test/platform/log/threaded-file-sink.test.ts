// Goal: a write that blocks in the kernel does not block the logging thread, and loses no line.
// Method: the built worker writes to a blocking pipe that nobody reads, to a full device, and to a
// file that it rotates.
import { execFileSync } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, readdirSync, readFileSync, readSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as settle } from 'node:timers/promises'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import type { FileTarget } from '../../../src/platform/log/file-writer.js'
import { ThreadedFileSink } from '../../../src/platform/log/threaded-file-sink.js'
import { linuxTest, unixTest } from '../../support/systems.js'

const PROGRAM = new URL('../../../dist/platform/log/log-worker.js', import.meta.url)
const lineOf = (count: number): Buffer => Buffer.from(`${String(count).padEnd(1023)}\n`)

let directory = ''
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'log-thread-'))
  // Windows removes the directory only after the worker has closed its file.
  onTestFinished(() => rm(directory, { recursive: true, maxRetries: 20 }))
})

/** Resolves once the worker has taken over. */
async function open(target: FileTarget, lagBytes = 0): Promise<ThreadedFileSink> {
  const direct = { write: () => 0, prepare: () => undefined, close: vi.fn() }
  const sink = new ThreadedFileSink({ target, direct, lagBytes, program: PROGRAM })
  onTestFinished(() => sink.close())
  await vi.waitUntil(() => direct.close.mock.calls.length > 0, 60_000)
  return sink
}

unixTest.each([0, 8192])(
  'a blocked write queues a bounded number of lines (lag: %i)',
  async (lag) => {
    execFileSync('mkfifo', [join(directory, 'pipe')])
    const descriptor = openSync(join(directory, 'pipe'), 'r+')
    const sink = await open({ descriptor }, lag)
    const lines: Buffer[] = []
    while (sink.write(lineOf(lines.length)) > 0) lines.push(lineOf(lines.length))
    await settle()
    const sent = Buffer.concat(lines)
    expect(sent.length).toBeLessThan(3 * 2 ** 20)
    const read = Buffer.alloc(sent.length)
    for (let at = 0; at < read.length; )
      at += readSync(descriptor, read, at, read.length - at, null)
    expect(read.equals(sent)).toBe(true)
    closeSync(descriptor)
  },
)

linuxTest('a failure of the worker fails later writes', async () => {
  const sink = await open({ path: '/dev/full', rotation: undefined })
  await vi.waitFor(() => expect(() => sink.write(lineOf(0))).toThrow('ENOSPC'), 60_000)
})

test('the worker rotates the file', async () => {
  const rules = { daysMax: 0, filesMax: 0, isLocalTime: false, isCompressed: false }
  const path = join(directory, 'etcd.log')
  const sink = await open({ path, rotation: { ...rules, megabytesMax: 1 } })
  for (let count = 0; count < 1025; ) count += Math.sign(sink.write(lineOf(count)))
  await vi.waitFor(() => expect(readFileSync(path, 'utf8')).toBe(String(lineOf(1024))), 60_000)
  expect(readdirSync(directory)).toHaveLength(2)
})
