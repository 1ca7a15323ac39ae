/** Starts a member that may discover that it was removed from its cluster. */

import type { ServerConfig } from '../config/server-config.js'
import type { Disk } from '../ports/disk.js'
import type { Log } from '../ports/log.js'
import { setAside } from './removed-member-data.js'

type OnEnd = (reason: 'failed' | 'removed', message: string) => void

interface RejoiningStart<Server> {
  readonly config: Pick<ServerConfig, 'join' | 'dataDir' | 'walDir'>
  readonly disk: Disk
  readonly log: Log
  readonly onEnd: OnEnd
  /** Rejects if the member stops before it serves clients. Nothing stays open in that case. */
  readonly start: (onEnd: OnEnd) => Promise<Server>
  /** Rejects if a member that was reported as removed must keep its data. */
  readonly assertDataIsObsolete: () => Promise<void>
}

/**
 * Starts a member. With `--join`, a member that was removed while it was down moves its data aside
 * and joins again, so rerunning the same command returns it to the cluster. A member that is
 * removed while it is serving exits, as the operator who removed it expects.
 */
export async function startOrRejoin<Server>(options: RejoiningStart<Server>): Promise<Server> {
  const { config, disk, log, onEnd, start } = options
  let isStarted = false
  let removal: string | undefined
  const attempt = (): Promise<Server> =>
    start((reason, message) => {
      if (isStarted || reason !== 'removed') onEnd(reason, message)
      else removal = message
    })
  try {
    const server = await attempt()
    isStarted = true
    return server
  } catch (error) {
    if (removal === undefined) throw error
    await options.assertDataIsObsolete()
    if (config.join === undefined) {
      onEnd('removed', removal)
      throw error
    }
  }
  setAside(disk, config, log)
  return start(onEnd)
}
