import { humanSize } from '../../base/format/human-size.js'
import { headroomBytesOf } from '../../base/no-space.js'
import type { Scheduler } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import { LIVE } from '../../store/backend/engine-names.js'
import { type DataLocation, memberPath, namesIn } from '../recovery/data-location.js'

const POLL_MS = 200
/** Share of the headroom that a start needs for LevelDB's manifest and for a torn WAL write. */
const HEADROOM_SHARE = 1 / 4

/** Resolves once there is space to open the backend, which rewrites LevelDB's logs as tables. */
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
  const hasSpace = (): boolean => disk.usage(path).freeBytes >= neededBytes
  if (hasSpace()) return
  log.warn('the disk is full; waiting for free space', { path, needed: humanSize(neededBytes) })
  while (!hasSpace()) await new Promise<void>((resolve) => timers.later(POLL_MS, resolve))
}
