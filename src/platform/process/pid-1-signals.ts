import { readFileSync } from 'node:fs'
import { constants } from 'node:os'
import { exitBySignal } from './exit-by-signal.js'

/**
 * Whether SIGTERM arrived while Node.js was starting. Node.js installs one-shot handlers for SIGINT
 * and SIGTERM, so only the first is left in that case.
 */
function hasMissedSigterm(): boolean {
  try {
    const [, mask = '0'] =
      /^SigCgt:.*(\w{4})$/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? []
    const isCaught = (signal: number): boolean => (Number(`0x${mask}`) & (1 << (signal - 1))) !== 0
    return isCaught(constants.signals.SIGINT) && !isCaught(constants.signals.SIGTERM)
  } catch {
    return false
  }
}

/** As PID 1, calls `exit` on a SIGINT or SIGTERM without a listener, which Linux would ignore. */
export function exitOnSignalsAsPid1(exit: (signal: NodeJS.Signals) => void = exitBySignal): void {
  if (process.pid !== 1) return
  if (hasMissedSigterm()) exit('SIGTERM')
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) exit(signal)
    })
  }
}
