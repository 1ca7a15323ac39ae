/** The entry point of `etcdctl`. */

import { ProcessConsole } from '../../cli/console.js'
import { stripQuotes } from '../../cli/strip-quotes.js'
import { exitOnSignalsAsPid1 } from '../../platform/process/pid-1-signals.js'
import { runEtcdctl } from './program.js'
import { rawArguments } from './raw-argv.js'
import type { RunOptions } from './session/run.js'

/** Runs commands that only the v2 API has. */
const runFallback: RunOptions['runFallback'] = async (words, environment) =>
  (await import('./v2-fallback.js')).runOnlyV2(words, environment)

export async function main(words: readonly string[]): Promise<number> {
  exitOnSignalsAsPid1()
  const { ETCDCTL_API: given = '', ...environment } = process.env
  const api = stripQuotes(given).trim()
  if (api === '2') return (await import('./v2/run.js')).runV2(words, environment)
  const console = new ProcessConsole()
  if (api !== '' && api !== '3') {
    console.err(`unsupported API version: ${api}\nETCDCTL_API can be 3 (the default) or 2.\n`)
    return 1
  }
  return runEtcdctl(rawArguments(words), {
    console,
    environment,
    endsProcess: true,
    // With ETCDCTL_API=3 only commands of the v3 API run.
    runFallback: api === '' ? runFallback : undefined,
  })
}
