/** What an application can see, and the least that it must see. */
import type { Client } from './clients.js'
import { recordedOutcomes } from './recordings.js'
import type { Scenario } from './scenarios.js'

const RANKS = {
  /** Every event, once and in order. */
  complete: 6,
  /** An error that tells the application to list again. */
  compacted: 5,
  /** Some events are missing, but the library has brought its view of the keys up to date. */
  'listed again': 4,
  error: 4,
  /** The watch has ended visibly, without an error. */
  closed: 3,
  /** The watch has ended, but the library does not tell the application. */
  hidden: 2,
  silent: 1,
  /** The client failed before the scenario began. */
  'not started': 0,
  /** An event was skipped, repeated or changed, or the application crashed. */
  wrong: 0,
} as const

export type Outcome = keyof typeof RANKS

export const isAtLeast = (outcome: Outcome, least: Outcome): boolean =>
  RANKS[outcome] >= RANKS[least]

/**
 * The best recorded outcome of a cell. A documented limit lowers it to a visible end. A stream that stays open and silent
 * is never enough.
 */
export function leastOutcome(scenario: Scenario, client: Client): Outcome {
  const { limit } = scenario
  const visibleEnd = client.hidesEnd ? 'hidden' : (limit?.ending ?? 'closed')
  return recordedOutcomes(scenario.name, client.name)
    .filter(({ server }) => !limit?.absentIn.includes(server))
    .reduce<Outcome>((best, { outcome }) => (isAtLeast(best, outcome) ? best : outcome), visibleEnd)
}
