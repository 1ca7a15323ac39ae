/** Runs a command in a process group that cannot outlive this process. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'

/**
 * Stops the group when descriptor 3 reaches its end, which also happens if this process gets SIGKILL. Other processes have
 * three seconds to clean up.
 */
const WATCHDOG = `{ trap '' TERM; read -r _ <&3; kill -TERM 0; sleep 3; kill -KILL 0; } &>/dev/null &
exec 3<&-`

/**
 * Runs a bash command with its output in the file descriptor `log`, and resolves to its exit code or signal once the group is
 * gone. Aborting `signal` stops the group.
 */
export async function runInProcessGroup({ command, args, log, signal }) {
  const shell = spawn('bash', ['-c', `${WATCHDOG}\n${command}`, 'suite', ...args], {
    detached: true,
    stdio: ['ignore', log, log, 'pipe'],
  })
  const watchdog = shell.stdio[3].resume()
  const watchdogExited = once(watchdog, 'close')
  const stop = () => watchdog.end()
  signal.addEventListener('abort', stop)
  const [code, exitSignal] = await once(shell, 'exit')
  signal.removeEventListener('abort', stop)
  try {
    if (!signal.aborted) process.kill(-shell.pid, 'SIGKILL')
  } catch (error) {
    if (error.code !== 'ESRCH') throw error
  }
  await watchdogExited
  return code ?? exitSignal
}
