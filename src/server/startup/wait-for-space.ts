import { humanSize } from '../../base/format/human-size.js'
import { headroomBytesOf } from '../../base/no-space.js'
import type { Scheduler } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import { LIVE } from '../../store/backend/engine-names.js'
import { ReserveFile } from '../../store/space/reserve-file.js'
import { tryAllocation } from '../../store/space/trial-allocation.js'
import { type DataLocation, memberPath, namesIn } from '../recovery/data-location.js'

const POLL_MS = 500
/** Share of the headroom that a start needs for LevelDB's manifest and for a torn WAL write. */
const HEADROOM_SHARE = 1 / 4

/**
 * Resolves once there is space to open the backend, which rewrites LevelDB's logs as tables. A real
 * allocation decides, because the file system's report can be wrong in both directions.
 */
export async function waitForSpace(
  location: DataLocation,
  { log, timers }: { readonly log: Log; readonly timers: Pick<Scheduler, 'later'> },
): Promise<void> {
  const { disk } = location
  const path = memberPath(location)
  const logBytes = namesIn(disk, memberPath(location, LIVE))
    .filter((name) => name.endsWith('.log'))
    .reduce((sum, name) => sum + (disk.stat(memberPath(location, LIVE, name))?.bytes ?? 0), 0)
  const neededBytes = Math.ceil(logBytes + headroomBytesOf(disk.usage(path)) * HEADROOM_SHARE)
  const hasSpace = async (): Promise<boolean> => {
    if (disk.usage(path).isOutOfInodes) return false
    const bytes = await new Promise((resolve) => tryAllocation(disk, path, neededBytes, resolve))
    return bytes === neededBytes
  }
  if (await hasSpace()) return
  const reserve = new ReserveFile(disk, path)
  reserve.load()
  if (reserve.release() && (await hasSpace())) return
  log.warn('the disk is full; waiting for free space', {
    path,
    needed: disk.usage(path).isOutOfInodes ? 'free inodes' : humanSize(neededBytes),
  })
  do await new Promise<void>((resolve) => timers.later(POLL_MS, resolve))
  while (!(await hasSpace()))
}
