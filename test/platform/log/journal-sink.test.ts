// Goal: log lines reach the systemd journal in order and with their priority, also after the
// journal restarts. Method: a fake journal server.
import { once } from 'node:events'
import { mkdirSync, rmSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { join, relative } from 'node:path'
import { afterAll, beforeAll, expect } from 'vitest'
import { JournalSink } from '../../../src/platform/log/journal-sink.js'
import { unixTest } from '../../support/systems.js'

const directory = join(import.meta.dirname, '../../../.tmp/journal-sink')
// The name of a socket is at most 108 bytes long.
const path = relative(process.cwd(), join(directory, 'stdout'))
beforeAll(() => {
  rmSync(directory, { recursive: true, force: true })
  mkdirSync(directory, { recursive: true })
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

async function startJournal() {
  const server = createServer().listen(path)
  await once(server, 'listening')
  let text = ''
  let socket: Socket | undefined
  server.on('connection', (connected) => {
    socket = connected
    connected.on('data', (chunk) => {
      text += chunk
    })
  })
  return {
    until: async (end: string): Promise<string> => {
      while (!text.endsWith(end)) await new Promise(setImmediate)
      return text
    },
    stop: async (): Promise<void> => {
      socket?.destroy()
      server.close()
      await once(server, 'close')
    },
  }
}

const HEADER = 'etcd\n\n6\n1\n0\n0\n0\n'

unixTest(
  'lines have the priority of their level, and are buffered while the journal is down',
  async () => {
    const first = await startJournal()
    const sink = new JournalSink(path)
    const write = (line: string): number => sink.write(Buffer.from(`${line}\n`))
    expect(write('{"level":"info","msg":"é"}')).toBe(28)
    write('{"level":"warn","msg":"b"}')
    expect(await first.until('"b"}\n')).toBe(
      `${HEADER}<6>{"level":"info","msg":"é"}\n<4>{"level":"warn","msg":"b"}\n`,
    )
    write('2026-12-19T00:00:00Z\terror\tc')
    await first.until('<3>2026-12-19T00:00:00Z\terror\tc\n')

    await first.stop()
    // Until the sink notices the disconnect, a line may be lost.
    while (sink.isConnected) await new Promise(setImmediate)
    write('{"level":"fatal","msg":"d"}')
    const second = await startJournal()
    expect(await second.until('"d"}\n')).toBe(`${HEADER}<2>{"level":"fatal","msg":"d"}\n`)
    await second.stop()
  },
)
