// Goal: a service manager that accepts notifications only from its child learns when the member is
// ready, or how its start failed. Method: run the launcher with stand-in programs, and a
// `systemd-notify` that records its caller and arguments.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect } from 'vitest'
import { linuxTest } from '../support/systems.js'

const ROOT = resolve(import.meta.dirname, '..', '..')
const SHELL = '/bin/sh'
const LAUNCHER = join(ROOT, 'bin', 'systemd-start.sh')
const SCRIPT = `. "${LAUNCHER}"; start_member "$@"; echo "in this process"; exec "$@"`
/** Signals readiness as the member does, then waits for its input to end. */
const SERVES = 'kill -s USR1 "$NOTIFY_LAUNCHER"; read -r line'

let directory = ''
let calls = ''
beforeAll(() => {
  mkdirSync(join(ROOT, '.tmp'), { recursive: true })
  directory = mkdtempSync(join(ROOT, '.tmp', 'systemd-start-'))
  calls = join(directory, 'calls')
  const notify = join(directory, 'systemd-notify')
  writeFileSync(notify, `#!/bin/sh\necho "$$ $*" >"${calls}"\n`)
  chmodSync(notify, 0o755)
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

interface Launched {
  readonly process: ChildProcess
  readonly output: Promise<string>
  readonly end: Promise<unknown[]>
}

/**
 * Runs the launcher with a one-line shell program. `input` is its whole standard input, which
 * otherwise stays open.
 */
function launch(program: string, environment: NodeJS.ProcessEnv = {}, input?: string): Launched {
  const path = environment.PATH ?? `${directory}:${process.env.PATH}`
  const { container: _, SYSTEMD_EXEC_PID: __, ...outer } = process.env
  const child = spawn(SHELL, ['-c', SCRIPT, 'sh', SHELL, '-c', program, 'name', 'an argument'], {
    env: { ...outer, ...environment, PATH: path },
    stdio: ['pipe', 'pipe', 'ignore'],
  })
  if (input !== undefined) child.stdin.end(input)
  return { process: child, output: text(child.stdout), end: once(child, 'exit') }
}

linuxTest('names the member as the main process once it serves', async () => {
  const launched = launch(`echo "$$"; ${SERVES}`)
  expect(await launched.end).toEqual([0, null])
  const call = readFileSync(calls, 'utf8')
  launched.process.stdin?.end('\n')
  const member = (await launched.output).trim()
  expect(call).toBe(`${launched.process.pid} --ready MAINPID=${member}\n`)
  expect(Number(member)).not.toBe(launched.process.pid)
})

linuxTest('gives the member its arguments, standard input and output', async () => {
  const { output, end } = launch('read -r line; echo "$1, $line"; exit 3', {}, 'a line\n')
  expect(await output).toBe('an argument, a line\n')
  expect(await end).toEqual([3, null])
})

linuxTest('exits with the signal that killed the member', async () => {
  expect(await launch('kill -s KILL $$').end).toEqual([null, 'SIGKILL'])
  expect(await launch('kill -s TERM $$').end).toEqual([null, 'SIGTERM'])
})

linuxTest('forwards signals during startup, and waits for the member to exit', async () => {
  const launched = launch(
    'trap "echo in order; exit 5" TERM; echo started; while :; do sleep 0.1; done',
  )
  await once(launched.process.stdout ?? launched.process, 'readable')
  launched.process.kill('SIGTERM')
  expect(await launched.end).toEqual([5, null])
  expect(await launched.output).toBe('started\nin order\n')
})

linuxTest.each([
  ['in a container', { container: 'podman' }],
  ['under a script that systemd started', { SYSTEMD_EXEC_PID: '1' }],
  ['where systemd-notify is missing', { PATH: '/nowhere' }],
])('%s the member runs in the process itself', async (_, environment) => {
  const { output } = launch('echo "$NOTIFY_LAUNCHER no launcher"', environment)
  expect(await output).toBe('in this process\n no launcher\n')
})
