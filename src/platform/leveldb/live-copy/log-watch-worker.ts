/**
 * Creates the placeholder of a LevelDB log as soon as the log is deleted. The main thread would be
 * late: it may be blocked in a WAL write that waits for the very fsync that precedes the deletion.
 */
import { statSync, watch } from 'node:fs'
import { parentPort } from 'node:worker_threads'
import { invariant } from '../../../base/invariant.js'
import { attempt, LINK_SUFFIX, maybeCreateLogPlaceholder } from './log-placeholder.js'

invariant(parentPort !== null, 'runs as a worker thread')
parentPort.on('message', (log: string) =>
  attempt(() => {
    const check = (): void => {
      if (statSync(log, { throwIfNoEntry: false })?.isFile() === true) return
      watcher.close()
      maybeCreateLogPlaceholder(log)
    }
    // A change of the link count is an event of the file.
    const watcher = watch(`${log}${LINK_SUFFIX}`, check)
    check()
  }),
)
