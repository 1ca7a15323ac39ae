/**
 * Runs a command under a cluster-wide lock: `node lock.mjs NAME COMMAND [ARGUMENT...]`.
 *
 * A signal is forwarded to the command, and the lock is released only after the command has exited.
 * The command is killed if the lock is lost or this program dies.
 */
import { exitCodeOf, main, stopping, usage, withLease } from './support/program.mjs'
import { runCommand } from './support/run-command.mjs'

const [name, command, ...args] = process.argv.slice(2)
if (command === undefined) usage('node lock.mjs NAME COMMAND [ARGUMENT...]')

await main(async (etcd) => {
  let code
  // If the lease is lost during the wait, the command has not run, so wait again.
  while (code === undefined && !stopping.aborted) {
    // Revoking the lease releases the lock.
    code = await withLease(etcd, async (lease, signal) => {
      const lock = await etcd.lock(name, { lease, signal })
      const exitCode = await runCommand(command, args, lock.lost)
      if (lock.lost.aborted) console.error('the lock was lost')
      return exitCode
    })
  }
  process.exitCode = code ?? exitCodeOf(stopping.reason)
})
