// Goal: a member keeps serving whatever happens to its log output. Method: its standard error is a
// full pipe, a closed pipe or a full disk; then a client writes.
import { execFileSync, spawn } from 'node:child_process'
import { closeSync, constants, openSync, readSync, rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { temporaryDirectory } from '../support/cluster.js'
import { endingOf, MemberProcess } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const { O_NONBLOCK, O_RDWR, O_WRONLY } = constants

/** A pipe of which this process has the reading end too. */
function pipeIn(
  directory: string,
  name: string,
): { readonly reader: number; readonly writer: number } {
  const path = join(directory, `${name}.pipe`)
  execFileSync('mkfifo', [path])
  const reader = openSync(path, O_RDWR | O_NONBLOCK)
  return { reader, writer: openSync(path, O_WRONLY) }
}

/** Writes until the pipe is full. */
function fill(pipe: number): void {
  for (const size of [4096, 1]) {
    try {
      for (;;) writeSync(pipe, Buffer.alloc(size, '\n'))
    } catch (error) {
      expect((error as NodeJS.ErrnoException).code).toBe('EAGAIN')
    }
  }
}

function readAll(pipe: number): string {
  const chunk = Buffer.alloc(65_536)
  let text = ''
  try {
    for (;;) text += chunk.toString('utf8', 0, readSync(pipe, chunk))
  } catch {
    return text
  }
}

describeWith(['daemon'], 'a member with a failing log output', () => {
  const directory = temporaryDirectory('log-outputs')
  afterAll(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))

  /** Starts a member with this standard error, and stops it when `serving` is done. */
  async function serve(
    name: string,
    stderr: number,
    serving: (put: () => Promise<boolean>) => Promise<void>,
  ): Promise<void> {
    const clientUrl = `http://127.0.0.1:${await freePort()}`
    const peerUrl = `http://127.0.0.1:${await freePort()}`
    const flags = ['--initial-cluster', `${name}=${peerUrl}`]
    const at = join(directory, name)
    const planned = new MemberProcess({
      kind: 'ours',
      name,
      directory: at,
      clientUrl,
      peerUrl,
      flags,
    })
    const [program = '', ...args] = planned.commandLine()
    const member = spawn(program, args, { stdio: ['ignore', 'ignore', stderr] })
    try {
      await serving(async () => {
        const answer = await fetch(`${clientUrl}/health`, { signal: AbortSignal.timeout(3000) })
        return answer.ok
      })
      expect(member.exitCode).toBeNull()
    } finally {
      member.kill('SIGKILL')
      await endingOf(member)
    }
  }

  test('serves while the pipe is full, and a later reader gets all lines', async () => {
    const { reader, writer } = pipeIn(directory, 'unread')
    fill(reader)
    await serve('unread', writer, async (isHealthy) => {
      await until('a member without a reader', isHealthy)
      let text = ''
      await until('the lines that waited', () => {
        text += readAll(reader)
        return text.includes('"msg":"ready to serve client requests"')
      })
      const lines = text.split('\n').filter((line) => line.startsWith('{'))
      expect(lines.length).toBeGreaterThan(10)
      // Every line must name its call site, so that a reader can find it in the source.
      expect(
        lines.filter((line) => !/,"caller":"[\w-]+\/[\w-]+\.ts:\d+","msg":/.test(line)),
      ).toEqual([])
    })
    closeSync(reader)
    closeSync(writer)
  })

  test('serves after the pipe is closed', async () => {
    const { reader, writer } = pipeIn(directory, 'closed')
    closeSync(reader)
    await serve('closed', writer, (isHealthy) =>
      until('a member behind a closed pipe', isHealthy).then(() => undefined),
    )
    closeSync(writer)
  })

  test('serves while the disk of its log is full', async () => {
    const full = openSync('/dev/full', O_WRONLY)
    await serve('full', full, (isHealthy) =>
      until('a member with a full disk', isHealthy).then(() => undefined),
    )
    closeSync(full)
  })
})
