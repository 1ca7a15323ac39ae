import { rmSync } from 'node:fs'
import { exitBySignal } from '../../../platform/process/exit-by-signal.js'

/**
 * The signals that cause a cleanup. Under nohup, the SIGHUP listener of bin/nohup.js keeps the
 * process running, so SIGHUP must not remove its files.
 */
const SIGNALS: readonly NodeJS.Signals[] =
  process.listenerCount('SIGHUP') > 0 ? ['SIGINT', 'SIGTERM'] : ['SIGINT', 'SIGTERM', 'SIGHUP']
/** LevelDB's threads may still be creating files when a signal arrives. */
const REMOVE_RETRIES = 5

/** Removes a directory that `work` of `withInterruptCleanup` may still be writing to. */
export const removeBusyDirectory = (path: string): void =>
  rmSync(path, { recursive: true, force: true, maxRetries: REMOVE_RETRIES })

/** Runs `work`. If a signal arrives meanwhile, runs `cleanUp`, and exits by that signal. */
export async function withInterruptCleanup<Result>(
  cleanUp: () => void,
  work: () => Promise<Result>,
): Promise<Result> {
  const stopListening = (): void => {
    for (const signal of SIGNALS) process.off(signal, onSignal)
  }
  const onSignal = (signal: NodeJS.Signals): void => {
    cleanUp()
    stopListening()
    exitBySignal(signal)
  }
  for (const signal of SIGNALS) process.on(signal, onSignal)
  try {
    return await work()
  } finally {
    stopListening()
  }
}
