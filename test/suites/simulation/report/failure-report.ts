import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import type { SimulationOptions } from '../options.js'
import type { RunResult } from '../simulation.js'

const DIRECTORY = '.tmp/simulation-failures'

function commitOf(): string {
  try {
    return execFileSync('git', ['rev-parse', '--short', 'HEAD'], { encoding: 'utf8' }).trim()
  } catch {
    return 'unknown'
  }
}

/** Everything needed to reproduce a failure. Its options are also written to a file. */
export function reportFailure(result: RunResult, options: SimulationOptions, name: string): string {
  const { seed, violation } = result
  mkdirSync(DIRECTORY, { recursive: true })
  const file = `${DIRECTORY}/${seed}${name}.json`
  writeFileSync(file, `${JSON.stringify(options, undefined, 1)}\n`)
  return [
    `VIOLATION of ${violation?.checker} at ${violation?.atUs} us: ${violation?.message}`,
    `seed ${seed}, commit ${commitOf()}, options ${JSON.stringify(options)}`,
    `replay: npm run sim -- --seed ${seed} --options ${file} --trace`,
  ].join('\n')
}
