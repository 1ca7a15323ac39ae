/**
 * A work queue: `node queue.mjs add NAME TASK` adds a task, and `node queue.mjs work NAME COMMAND`
 * runs the command with each task as its argument.
 *
 * A task is done when its command exits with 0. A failed task moves to the end of the queue, and
 * the task of a dead worker goes to another worker. A signal is forwarded to the running command.
 * Delivery is at least once, so make the command idempotent.
 */
import { randomUUID } from 'node:crypto'
import { main, pause, retry, stopping, usage, withLease } from './support/program.mjs'
import { runCommand } from './support/run-command.mjs'

const FAILURE_DELAY_MS = 1000

const [verb, name, argument] = process.argv.slice(2)
if (!['add', 'work'].includes(verb) || argument === undefined)
  usage('node queue.mjs add NAME TASK | work NAME COMMAND')

/** Task keys sort by time. */
const newTaskKey = () => `tasks/${String(Date.now()).padStart(15, '0')}-${randomUUID()}`

/** Claims the oldest unclaimed task, and waits if there is none. */
async function claim(queue, lease, signal) {
  for (;;) {
    // The watch starts first, so that it sees every task and released claim that the scan misses.
    const changes = queue.watch({ prefix: '' }, { signal })
    try {
      await changes.ready()
      for await (const { key, value } of queue.scan({ prefix: 'tasks/' }, { signal })) {
        const claimKey = key.replace(/^tasks/, 'taken')
        const attempt = {
          if: [
            { key, exists: true },
            { key: claimKey, exists: false },
          ],
          do: [{ put: claimKey, value: '', lease }],
          else: [{ get: claimKey }],
        }
        const { succeeded, results } = await retry(() => queue.txn(attempt, { signal }), signal)
        // The claim is also ours if an earlier attempt was applied but its response was lost.
        if (succeeded || results[0].entries[0]?.lease === lease.id) return { key, claimKey, value }
      }
      for await (const _change of changes) break
    } catch (error) {
      if (!['COMPACTED', 'STORE_RESET'].includes(error.code)) throw error
    } finally {
      changes.cancel()
    }
  }
}

async function work(queue, lease, signal) {
  while (!signal.aborted) {
    const { key, claimKey, value } = await retry(() => claim(queue, lease, signal), signal)
    const code = await runCommand(argument, [value], lease.lost)
    // An interrupted task keeps its position. Revoking the lease releases its claim.
    if (code !== 0 && signal.aborted) return
    const requeue = code === 0 ? [] : [{ put: newTaskKey(), value }]
    const finish = {
      if: [{ key: claimKey, lease }],
      do: [{ delete: key }, { delete: claimKey }, ...requeue],
    }
    // Retried even during the shutdown: otherwise a finished task would run again.
    await retry(() => queue.txn(finish), lease.lost)
    if (code === 0) continue
    console.error(`task ${JSON.stringify(value)} failed with exit code ${code}`)
    await pause(FAILURE_DELAY_MS)
  }
}

await main(async (etcd) => {
  const queue = etcd.namespace(`queues/${name}/`)
  if (verb === 'add') {
    const key = newTaskKey()
    await retry(() => queue.put(key, argument, { signal: stopping }))
    return
  }
  while (!stopping.aborted) await withLease(etcd, (lease, signal) => work(queue, lease, signal))
})
