/**
 * Waits until COUNT processes have arrived: `node barrier.mjs NAME COUNT && next-step`.
 *
 * A process that is interrupted exits with an error and no longer counts. The barrier stays open
 * until you delete the key barriers/NAME/open.
 */
import { randomUUID } from 'node:crypto'
import { exitCodeOf, main, retry, stopping, usage, withLease } from './support/program.mjs'

const [name, countText] = process.argv.slice(2)
const count = Number(countText)
if (!Number.isInteger(count) || count < 1) usage('node barrier.mjs NAME COUNT')
// One key for all attempts, so that a retry is not counted twice.
const ownKey = `waiting/${randomUUID()}`

/** Resolves to true once the barrier is open, or to false when the signal is aborted. */
async function arrive(barrier, lease, signal) {
  await barrier.put(ownKey, '', { lease, signal })
  if ((await barrier.count({ prefix: 'waiting/' }, { signal })) >= count)
    await barrier.put('open', '', { signal })
  const state = await barrier.liveMap('open', { signal })
  for await (const _changes of state.changes()) if (state.has('open')) return true
  return false
}

await main(async (etcd) => {
  const barrier = etcd.namespace(`barriers/${name}/`)
  while (!stopping.aborted) {
    const wait = (lease, signal) => retry(() => arrive(barrier, lease, signal), signal)
    if (await withLease(etcd, wait)) return
  }
  process.exitCode = exitCodeOf(stopping.reason)
})
