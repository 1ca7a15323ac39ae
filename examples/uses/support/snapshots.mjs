/** Follows a small set of keys, such as settings or registered servers. */
import { retry, stopping } from './program.mjs'

/**
 * Yields the entries under a prefix, and again after changes, until the shutdown. Each result is
 * read at one revision, so it never contains part of a transaction. A slow consumer skips states.
 */
export async function* snapshots(etcd, prefix) {
  const options = { signal: stopping }
  try {
    for (;;) {
      const { results, revision } = await retry(() =>
        etcd.txn({ do: [{ get: { prefix } }] }, options),
      )
      yield results[0].entries
      await nextChange(etcd.watch({ prefix }, { ...options, fromRevision: revision + 1 }))
    }
  } catch (error) {
    if (!stopping.aborted) throw error
  }
}

/** Waits for one change. It also returns after a compaction, which may have hidden a change. */
export async function nextChange(changes) {
  try {
    for await (const _change of changes) return
  } catch (error) {
    if (!error.message.includes('compacted')) throw error
  }
}
