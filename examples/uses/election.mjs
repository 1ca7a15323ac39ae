/**
 * Elects one leader among several instances: `node election.mjs ELECTION OWN-NAME`.
 *
 * A leader resigns on a signal. After losing its leadership, it campaigns again.
 */
import { aborted, main, stopping, usage, withLease } from './support/program.mjs'

const [name, self] = process.argv.slice(2)
if (self === undefined) usage('node election.mjs ELECTION OWN-NAME')

/**
 * Replace this with the leader's work. It must return promptly when `signal` is aborted, and must
 * not block the event loop. Fence its writes with `etcd.txn({ if: [leadership.held], do: [...] })`.
 */
async function lead(_leadership, signal) {
  await aborted(signal)
}

await main(async (etcd) => {
  while (!stopping.aborted) {
    // Revoking the lease hands the leadership over, after the work has stopped.
    await withLease(etcd, async (lease, signal) => {
      const leadership = await etcd.election(name).campaign(self, { lease, signal })
      console.log(`${self} is the leader`)
      await lead(leadership, signal)
      console.log(`${self} is no longer the leader`)
    })
  }
})
