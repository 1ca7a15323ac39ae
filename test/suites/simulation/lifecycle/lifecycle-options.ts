import type { Prng } from '../world/prng.js'

/** What happens to the machines of a lifecycle run. */
export const LIFECYCLE_EVENTS = [
  'machine-crash',
  'machine-outage',
  'machine-cut-off',
  'machine-wiped',
  'initial-members-wiped',
  'member-removed',
  'cluster-forced',
  'snapshot-files-lost',
  'wal-corrupted',
] as const
export type LifecycleEvent = (typeof LIFECYCLE_EVENTS)[number]

/** What a set of lifecycle runs must reach. */
export const LIFECYCLE_MARKS = [
  ...LIFECYCLE_EVENTS,
  'joined',
  'data-set-aside',
  'corrupt-member-replaced',
  'force-refused',
  'second-cluster',
] as const

export interface LifecycleOptions {
  readonly machineCount: number
  /** How many of the machines `--initial-cluster` names. The others join. */
  readonly initialCount: number
  /** How long events occur, in virtual seconds. */
  readonly seconds: number
  readonly eventMeanMs: number
  /** The relative frequency of each event; absent = never. */
  readonly events: Readonly<Partial<Record<LifecycleEvent, number>>>
}

export function drawLifecycle(prng: Prng): LifecycleOptions {
  const machineCount = prng.pick([3, 3, 3, 4])
  const chosen = LIFECYCLE_EVENTS.filter(() => prng.perMille(600))
  return {
    machineCount,
    initialCount: prng.pick([1, 1, 2, 3]),
    seconds: prng.between(60, 100),
    eventMeanMs: prng.pick([2000, 5000, 10_000]),
    events: Object.fromEntries(chosen.map((event) => [event, prng.between(1, 10)])),
  }
}
