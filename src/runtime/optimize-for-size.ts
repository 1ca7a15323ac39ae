import { setFlagsFromString } from 'node:v8'
import { isRuntimeTuningEnabled } from './tuning.js'

/** Node.js 20 has neither the Maglev compiler nor a pool of empty heap pages. */
const IS_NEEDED = Number.parseInt(process.versions.v8, 10) >= 12

/**
 * Trades CPU time for about 30 MB. glibc retains the memory that Maglev has used on its threads,
 * and V8 retains empty pages unless it optimizes for size. Call it after startup, because changed
 * flags invalidate the code cache.
 */
export function optimizeForSize(): void {
  if (!IS_NEEDED || !isRuntimeTuningEnabled()) return
  setFlagsFromString('--no-maglev')
  setFlagsFromString('--optimize-for-size')
}
