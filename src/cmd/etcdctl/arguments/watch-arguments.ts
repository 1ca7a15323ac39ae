import { badArguments } from '../../../cli/command-failure.js'
import type { ParsedArgs } from '../../../cli/parse-args.js'
import type { Environment } from '../session/environment.js'

/** The key or range to watch, and the command to run for each event (empty for none). */
export interface WatchArguments {
  readonly keys: readonly string[]
  readonly command: readonly string[]
}

/** Key and end from `ETCDCTL_WATCH_KEY` and `ETCDCTL_WATCH_RANGE_END`. */
export function watchVariables(environment: Environment): readonly string[] {
  const { ETCDCTL_WATCH_KEY: key = '', ETCDCTL_WATCH_RANGE_END: end = '' } = environment
  if (key !== '') return end === '' ? [key] : [key, end]
  if (end === '') return []
  throw badArguments(
    `ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=${JSON.stringify(end)}`,
  )
}

/** Parses `[key [end]] [-- command]`. The key may come from the environment instead. */
export function parseWatchArguments(
  words: ParsedArgs,
  variables: readonly string[],
): WatchArguments {
  const { args, argsBeforeDashes = args.length } = words
  const typed = args.slice(0, argsBeforeDashes)
  const command = args.slice(argsBeforeDashes)
  if (variables.length > 0 && typed.length > 0) {
    throw badArguments('bad number of arguments (found conflicting environment key)')
  }
  const keys = variables.length > 0 ? variables : typed
  if (keys.length === 0) throw badArguments('bad number of arguments')
  if (words.argsBeforeDashes !== undefined && command.length === 0) {
    throw badArguments('bad number of arguments (found separator --, but no commands)')
  }
  return { keys, command }
}
