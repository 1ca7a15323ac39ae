import type { LargeBytes } from '../../base/bytes/large-bytes.js'
import { runInSlices } from '../../base/scheduling/sliced-work.js'
import { readMembershipTree } from '../../core/membership/membership-tree.js'
import type { RecoverResult } from '../../core/v2store/operations.js'
import { V2Store } from '../../core/v2store/store.js'
import type { Scheduler } from '../../ports/clock.js'
import { promised } from '../../store/backend/promised.js'

/**
 * Rejects if the v2 store in a MsgSnap cannot be loaded. Call this before any of the snapshot is
 * stored: once the WAL has its record, the member cannot start without it.
 */
export async function checkReceivedSnapshot(
  data: LargeBytes | undefined,
  scheduler: Pick<Scheduler, 'soon'>,
): Promise<void> {
  if (data === undefined || data.length === 0) return
  const v2 = new V2Store()
  const recovered = await promised<RecoverResult>((done) =>
    runInSlices(v2.recoverInSlices(data, 'cluster'), (task) => scheduler.soon(task), done),
  )
  const read = recovered.kind === 'unreadable' ? recovered : readMembershipTree(v2)
  if (read.kind === 'unreadable')
    throw new Error(`the snapshot's v2 store cannot be read: ${read.reason}`)
}
