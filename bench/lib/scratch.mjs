/** The directory for the programs, data directories and other files of the benchmarks. */
import { mkdirSync, readdirSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'

const scratch = resolve(import.meta.dirname, '../../.tmp/bench')

export function scratchFile(name) {
  mkdirSync(scratch, { recursive: true })
  return join(scratch, name)
}

/** Removes the data directories and files that the benchmark process `pid` left behind. */
export function removeScratchOf(pid) {
  for (const name of readdirSync(scratchFile('')))
    if (name.split(/[-.]/).includes(String(pid)))
      rmSync(join(scratch, name), { recursive: true, force: true, maxRetries: 3 })
}
