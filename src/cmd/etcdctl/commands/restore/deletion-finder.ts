import type { RevisionChange } from './revision-changes.js'
import { keysText } from './selection.js'

/** A decline is reported if it is this many times the largest single deletion. */
const DECLINE_FACTOR = 2

/** The net loss of keys from the revision after a peak to the revision `last`. */
const NO_DECLINE = { keys: 0, puts: 0, first: 0, last: 0 }

/**
 * Finds the revision that deleted the most keys, and the largest decline in the number of keys,
 * which shows a script that deleted them one by one. It takes constant memory.
 */
export class DeletionFinder {
  #single = { keys: 0, revision: 0 }
  #decline = NO_DECLINE
  #largest = NO_DECLINE

  add({ revision, puts, deletions, creations }: RevisionChange): void {
    if (deletions > this.#single.keys) this.#single = { keys: deletions, revision }
    const before = this.#decline
    const keys = before.keys + deletions - creations
    const span = { first: before.first || revision, last: revision }
    this.#decline = keys > 0 ? { keys, puts: before.puts + puts, ...span } : NO_DECLINE
    if (keys > this.#largest.keys) this.#largest = this.#decline
  }

  /** One line per finding, each with the flag that undoes it. */
  findings(): string[] {
    const { keys, revision } = this.#single
    if (keys === 0) return []
    const single =
      `Largest deletion: ${keysText(keys)} at revision ${revision}. ` +
      `To undo it, restore with --undo ${revision}.`
    const { keys: lost, puts, first, last } = this.#largest
    if (lost <= DECLINE_FACTOR * keys) return [single]
    const advice =
      puts === 0
        ? `To undo it, restore with --undo ${first}..${last}.`
        : 'These revisions also have puts, which --undo would revert. To only recreate the keys, ' +
          `with their values from before the decline, restore with --rev ${first - 1}.`
    const loss = `${keysText(lost)} from revision ${first} to ${last}`
    const decline = `Largest decline: ${loss}. ${advice}`
    // Among deletions of one key each, none is the largest.
    return keys > 1 ? [single, decline] : [decline]
  }
}
