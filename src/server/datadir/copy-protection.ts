import { join } from 'node:path'
import { failureText } from '../../base/failure-text.js'
import type { ServerConfig } from '../../config/server-config.js'
import { CopyDetector } from '../../platform/fs/copy-detector.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import { RetainingDisk } from '../../platform/fs/retaining-disk.js'
import { RetentionPolicy } from '../../platform/fs/retention-policy.js'
import { IS_WINDOWS } from '../../platform/operating-system.js'
import type { Clock } from '../../ports/clock.js'
import type { Disk } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'
import { tryPurge } from '../../store/try-purge.js'
import type { Closers } from '../lifecycle/closers.js'
import type { ServerTimers } from '../lifecycle/server-timers.js'

/** Interval of the check whether retained WAL and snapshot files can be deleted, ms. */
const RELEASE_INTERVAL_MS = 30_000

/** Delays the deletion of obsolete files while the data directory may be being copied. */
export interface CopyProtection {
  /** For the WAL and the snapshot files. */
  readonly disk: Disk
  readonly backendPolicy: RetentionPolicy
  /** Call this after startup, which itself lists the data directory. */
  start(): void
}

export function createCopyProtection(
  { dataDir, walDir }: Pick<ServerConfig, 'dataDir' | 'walDir'>,
  parts: {
    readonly clock: Clock
    readonly timers: ServerTimers
    readonly closers: Closers
    readonly log: Pick<Log, 'warn'>
  },
): CopyProtection {
  const { clock, closers, log, timers } = parts
  const member = join(dataDir, 'member')
  const nowMs = (): number => clock.monotonicMs()
  const detector = new CopyDetector(member, nowMs)
  const disk = new RetainingDisk(
    nodeDisk,
    new RetentionPolicy(walDir, { detector, nowMs }),
    (error) => log.warn('failed to purge old files; retrying later', { error: failureText(error) }),
  )
  closers.add('retained files', () => disk.close())
  return {
    disk,
    backendPolicy: new RetentionPolicy(member, { detector, nowMs }),
    start: () => {
      // Windows can neither copy LevelDB's lock file nor remove a second link to its open log.
      if (!IS_WINDOWS) detector.start()
      timers.every(RELEASE_INTERVAL_MS, () => {
        // Poll on an idle member too: a listing is timed from the poll that detects it.
        detector.poll()
        tryPurge(log, () => disk.maybeRelease())
      })
    },
  }
}
