import { editDistance } from '../../cli/edit-distance.js'
import { flagsInNameOrder } from '../flags/flag-table.js'
import { startHint } from './start-hint.js'

/** Maximum edit distance at which a flag is suggested. */
const DISTANCE_MAX = 2

function nearestFlag(typed: string): string | undefined {
  const [near] = flagsInNameOrder
    .map(({ name }) => ({ name, distance: editDistance(typed, name) }))
    .filter(({ distance }) => distance <= DISTANCE_MAX)
    .sort((left, right) => left.distance - right.distance)
  return near?.name
}

/**
 * The text after the usage: the error again, because it may have scrolled out of a small terminal,
 * and a suggested flag or a hint.
 */
export function flagErrorHint(message: string): string {
  const unknown = /^flag provided but not defined: -(.+)$/.exec(message)?.[1]
  const near = unknown === undefined ? undefined : nearestFlag(unknown)
  if (near !== undefined) return `${message}\nDid you mean --${near}?\n`
  const hint = startHint(message)
  return hint === undefined ? `${message}\n` : `${message}; ${hint}\n`
}
