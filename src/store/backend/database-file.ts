import type { LogIndex } from '../../base/ids.js'
import { hideDowngrade } from '../../core/membership/membership-rows.js'
import type { FrozenStore } from '../../core/v2store/frozen-store.js'
import type { DatabaseFile } from '../../ports/key-value-engine.js'
import type { BoltEntry } from '../bolt/bolt-file.js'
import { type BucketSource, planDatabase } from '../bolt/database-writer.js'
import { INLINE_BYTES_MAX } from '../bolt/page-encoder.js'
import type { BackendView } from './backend-view.js'
import { BUCKETS } from './buckets.js'
import { encodeOrigin, type SnapshotOrigin } from './snapshot-origin.js'
import { v2BucketOf } from './v2-bucket.js'

interface FileOptions {
  readonly isTransient?: boolean
  /** A v2 store to include, and the entry at which both it and the view were taken. */
  readonly v2?: { readonly store: FrozenStore; readonly index: LogIndex } | undefined
  readonly origin?: SnapshotOrigin | undefined
}

/**
 * Plans an etcd database file with the contents of a view, which the file then owns. Planning reads
 * no segment. Memory: about 10 bytes per 4 KiB page, plus the current part. Closing the view
 * cancels the work. With `isTransient`, a part is valid only until the next is requested.
 */
export async function createDatabaseFile(
  view: BackendView,
  defer: (task: () => void) => void,
  { isTransient = false, v2, origin }: FileOptions = {},
): Promise<DatabaseFile> {
  const pause = async (): Promise<void> => {
    await new Promise<void>((resolve) => defer(resolve))
    view.assertOpen()
  }
  async function* sizes(): AsyncGenerator<readonly BoltEntry[]> {
    for (const batch of view.rowSizes()) {
      yield batch
      await pause()
    }
  }
  async function* clusterRows(): AsyncGenerator<readonly BoltEntry[]> {
    const rows: BoltEntry[] = []
    for await (const batch of view.entries('cluster')) rows.push(...batch)
    yield hideDowngrade(rows)
  }
  const liveBytes = view.segments.reduce((sum, { segment }) => sum + segment.liveBytes, 0)
  // The plan needs the values of a bucket that is small enough to be inline.
  const canPlanBySizes = liveBytes > INLINE_BYTES_MAX
  const sources = BUCKETS.map((name): BucketSource => {
    if (name === 'cluster') return { name, rows: clusterRows }
    const source = { name, rows: () => view.entries(name, { isTransient: true }) }
    return name === 'key' && canPlanBySizes ? { ...source, sizes } : source
  })
  try {
    if (v2 !== undefined) sources.push(await v2BucketOf(v2.store, v2.index, pause))
    const planned = await planDatabase(sources, undefined, origin && encodeOrigin(origin))
    const parts = planned.parts(isTransient)
    return {
      bytes: planned.bytes,
      next: async () => (await parts.next()).value,
      close: () => {
        void parts.return(undefined)
        view.close()
      },
    }
  } catch (error) {
    view.close()
    throw error
  }
}
