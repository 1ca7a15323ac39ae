import { readFileSync } from 'node:fs'
import { constants } from 'node:os'
import { exitBySignal } from './exit-by-signal.js'

/**
 * Whether SIGTERM arrived while Node.js was starting. Node.js installs one-shot handlers for SIGINT
 * and SIGTERM, so in that case only the handler for SIGINT is left.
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

/**
 * If this process is PID 1, calls `exit` on a SIGINT or SIGTERM that has no other listener. Linux
 * would otherwise ignore the signal.
 */
export function exitOnSignalsAsPid1(exit: (signal: NodeJS.Signals) => void = exitBySignal): void {
  if (process.pid !== 1) return
  if (hasMissedSigterm()) exit('SIGTERM')
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) exit(signal)
    })
  }
}
