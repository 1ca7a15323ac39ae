import { constants } from 'node:os'
import { IS_WINDOWS } from '../operating-system.js'

/**
 * Terminates the process with a signal that has no listener left. Windows and PID 1 cannot do that,
 * so there the exit code is the one that a Unix shell would report.
 */
export function exitBySignal(signal: NodeJS.Signals): void {
  if (IS_WINDOWS || process.pid === 1) process.exit(128 + constants.signals[signal])
  process.kill(process.pid, signal)
}
