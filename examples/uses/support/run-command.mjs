/** Runs a command that must not outlive the lease which protects it. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { exitCodeOf, stopping } from './program.mjs'

/** How long a command may take to exit after a forwarded signal. */
const GRACE_MS = 10_000

/**
 * Resolves to the exit code, once the command and its child processes have been stopped. A shutdown
 * signal is forwarded to them. They are killed when `lost` is aborted, because another process may
 * already hold the lease's keys.
 */
export async function runCommand(command, args, lost) {
  if (stopping.aborted) return exitCodeOf(stopping.reason)
  if (lost.aborted) return exitCodeOf('SIGKILL')
  // Asynchronous: spawnSync would block the lease renewals. Detached: a process group of its own.
  const child = spawn(command, args, { stdio: 'inherit', detached: true })
  if (child.pid === undefined) throw (await once(child, 'error'))[0]
  // The watchdog kills the group when its input closes, even if SIGKILL has ended this process.
  const script = 'read -r _; kill -s KILL -- "-$0"'
  const watchdog = spawn('/bin/sh', ['-c', script, String(child.pid)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  })
  const killed = once(watchdog, 'exit')
  const kill = () => watchdog.stdin.destroy()
  let grace
  const forward = () => {
    process.kill(-child.pid, stopping.reason)
    grace = setTimeout(kill, GRACE_MS)
  }
  lost.addEventListener('abort', kill)
  stopping.addEventListener('abort', forward)
  const [code, signalName] = await once(child, 'exit')
  lost.removeEventListener('abort', kill)
  stopping.removeEventListener('abort', forward)
  clearTimeout(grace)
  kill()
  await killed
  return code ?? exitCodeOf(signalName)
}
