import { parseArgs } from 'node:util'

export const USAGE = `usage: npm run sim -- [options]

Runs a simulated cluster under faults, and checks the history of its clients. The seed determines the whole run.
Exits with 1 if a run fails or --nightly misses a coverage goal, and with 2 for invalid arguments.

  --seed N            the first seed (default: derived from the time)
  --count K           run K consecutive seeds, and print a summary
  --minutes M         run consecutive seeds for M minutes
  --keep-going        continue after a failed seed
  --nightly           run 200 fixed seeds with all faults enabled, and check their coverage
  --everything        enable all faults, as --nightly does, for any seed
  --lifecycle         give every seed a lifecycle run, and skip its main run
  --locks             give every seed a lock run instead of its main run; its operations are lock cycles
  --options FILE      read the options of the run from a JSON file, instead of drawing them from the seed
  --seconds S         inject faults for S virtual seconds, instead of the duration that the seed draws
  --without NAME      disable a fault, a workload, a buggify site or a simulated component; can be repeated
  --show-options      print the options of each run
  --trace             print every event
  --shrink            find the smallest run in which the same check fails
  --history FILE      write the client history, for npm run checker
  --known-bugs        find the first of 500 seeds that exposes each known bug
  --bug TEXT          search only for the known bugs with TEXT in their names
  --general           search with the options that each seed draws, instead of those chosen for the bug
  --help              print this help
`

/** An invalid command line. The message explains the problem. */
export class UsageError extends Error {}

/** The parsed command line. */
export interface Arguments {
  readonly seed: number | undefined
  readonly count: number | undefined
  readonly minutes: number | undefined
  readonly seconds: number | undefined
  readonly options: string | undefined
  readonly history: string | undefined
  readonly bug: string
  readonly without: readonly string[]
  readonly isTraced: boolean
  readonly keepsGoing: boolean
  readonly shrinks: boolean
  readonly showsOptions: boolean
  readonly isNightly: boolean
  readonly isEverything: boolean
  readonly isLifecycleOnly: boolean
  readonly isLockRun: boolean
  readonly seeksKnownBugs: boolean
  readonly isGeneral: boolean
  readonly wantsHelp: boolean
}

const TEXT = { type: 'string' } as const
const SWITCH = { type: 'boolean', default: false } as const

/** Throws a `UsageError` for invalid arguments. */
export function parseArguments(given: readonly string[]): Arguments {
  const values = parsed(given)
  const isMany = values.count !== undefined || values.minutes !== undefined
  if (values.nightly && (isMany || values.seed !== undefined))
    throw new UsageError(
      '--nightly has its own seeds: neither --seed, --count nor --minutes fit it',
    )
  if (values.options !== undefined && (values.everything || values.nightly))
    throw new UsageError('--options and --everything or --nightly exclude each other')
  if (values.locks && (values.everything || values.nightly || values.lifecycle))
    throw new UsageError('--locks excludes --everything, --nightly and --lifecycle')
  if (values.bug !== undefined && !values['known-bugs'])
    throw new UsageError('--bug needs --known-bugs')
  if (values.general && !values['known-bugs']) throw new UsageError('--general needs --known-bugs')
  return {
    seed: wholeNumber('--seed', values.seed, 0),
    count: wholeNumber('--count', values.count, 1),
    minutes: wholeNumber('--minutes', values.minutes, 1),
    seconds: wholeNumber('--seconds', values.seconds, 1),
    options: values.options,
    history: values.history,
    bug: values.bug ?? '',
    without: values.without,
    isTraced: values.trace,
    keepsGoing: values['keep-going'],
    shrinks: values.shrink,
    showsOptions: values['show-options'],
    isNightly: values.nightly,
    isEverything: values.everything,
    isLifecycleOnly: values.lifecycle,
    isLockRun: values.locks,
    seeksKnownBugs: values['known-bugs'],
    isGeneral: values.general,
    wantsHelp: values.help,
  }
}

function parsed(given: readonly string[]) {
  try {
    const { values } = parseArgs({
      args: [...given],
      options: {
        seed: TEXT,
        count: TEXT,
        minutes: TEXT,
        seconds: TEXT,
        options: TEXT,
        history: TEXT,
        bug: TEXT,
        without: { type: 'string', multiple: true, default: [] },
        trace: SWITCH,
        'keep-going': SWITCH,
        shrink: SWITCH,
        'show-options': SWITCH,
        nightly: SWITCH,
        everything: SWITCH,
        lifecycle: SWITCH,
        locks: SWITCH,
        'known-bugs': SWITCH,
        general: SWITCH,
        help: { ...SWITCH, short: 'h' },
      },
    })
    return values
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error))
  }
}

function wholeNumber(name: string, text: string | undefined, least: number): number | undefined {
  if (text === undefined) return undefined
  const value = Number(text)
  if (/^\d+$/.test(text) && Number.isSafeInteger(value) && value >= least) return value
  throw new UsageError(`${name} needs a whole number from ${least} on, got "${text}"`)
}
