import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { isRuntimeTuningEnabled } from './tuning.js'

/** On Node.js 20, any options select a minor collection. */
type Collect = (options?: { type: 'minor' | 'major'; flavor?: 'last-resort' }) => void

/** From Node.js 22 on, V8 retains empty pages except in a last-resort collection. */
const KEEPS_PAGES = Number.parseInt(process.versions.v8, 10) >= 12

let collect: Collect | undefined

/**
 * Forces a garbage collection, unless runtime tuning is disabled. `minor` collects the young
 * generation in a few milliseconds, `major` the whole heap in about 1 ms per megabyte. `compact`
 * also compacts the heap, which releases twice as much memory and takes twice as long (four times
 * from Node.js 22 on). By itself V8 lets 64 MB of unreachable buffers accumulate.
 */
export function collectGarbage(type: 'minor' | 'major' | 'compact'): void {
  if (!isRuntimeTuningEnabled()) return
  if (collect === undefined) {
    setFlagsFromString('--expose-gc')
    collect = runInNewContext('globalThis.gc') as Collect | undefined
    setFlagsFromString('--no-expose-gc')
    // All threads share the flag, so a client thread may have reset it. The next call tries again.
    if (collect === undefined) return
  }
  if (type === 'minor') {
    collect({ type })
    return
  }
  if (type === 'compact' && KEEPS_PAGES) {
    collect({ type: 'major', flavor: 'last-resort' })
    return
  }
  if (type === 'compact') setFlagsFromString('--compact-on-every-full-gc')
  collect()
  if (type === 'compact') setFlagsFromString('--no-compact-on-every-full-gc')
}
