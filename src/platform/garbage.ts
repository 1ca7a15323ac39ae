import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** With options, whatever they say, the V8 of Node.js 20 takes only what was made lately. */
type Collect = (options?: { type: 'minor' | 'major'; flavor?: 'last-resort' }) => void

/** From Node.js 22 on V8 keeps emptied pages for later, except in a collection of last resort. */
const KEEPS_PAGES = Number.parseInt(process.versions.v8, 10) >= 12

let collect: Collect | undefined

/**
 * Frees what nothing refers to: `minor` what was made lately, in a few milliseconds; `major` all,
 * in about a millisecond a megabyte. `compact` also moves what is left together, which returns
 * twice as much to the system and takes twice as long, from Node.js 22 on four times. V8 by itself
 * lets 64 MB of buffers become garbage.
 */
export function collectGarbage(type: 'minor' | 'major' | 'compact'): void {
  if (collect === undefined) {
    setFlagsFromString('--expose-gc')
    collect = runInNewContext('gc') as Collect
    setFlagsFromString('--no-expose-gc')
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
