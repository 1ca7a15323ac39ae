import type { RevisionChange } from './revision-changes.js'
import { keysText } from './selection.js'

/** A decline is reported if it is this many times the largest single deletion. */
const DECLINE_FACTOR = 2

/** A loss of keys over the revisions from `first` to `last`. */
interface Loss {
  readonly keys: number
  readonly first: number
  readonly last: number
}

const NO_LOSS: Loss = { keys: 0, first: 0, last: 0 }

/**
 * Finds the revision that deleted the most keys, and the largest decline in the number of keys,
 * which shows a script that deleted them one by one. It takes constant memory.
 */
export class DeletionFinder {
  #single = NO_LOSS
  #largestDecline = NO_LOSS
  /** The decline since the number of keys was last at its peak. */
  #decline = NO_LOSS

  add({ revision, deletions, creations }: RevisionChange): void {
    if (deletions > this.#single.keys)
      this.#single = { keys: deletions, first: revision, last: revision }
    const keys = this.#decline.keys + deletions - creations
    this.#decline =
      keys > 0 ? { keys, first: this.#decline.first || revision, last: revision } : NO_LOSS
    if (keys > this.#largestDecline.keys) this.#largestDecline = this.#decline
  }

  /** One line per finding, each with the revision to restore. */
  findings(): string[] {
    const [single, decline] = [this.#single, this.#largestDecline]
    if (single.keys === 0) return []
    const undo = ({ first }: Loss): string => `To undo it, restore with --rev ${first - 1}.`
    const largest = `Largest deletion: ${keysText(single.keys)} at revision ${single.first}.`
    const lines = [`${largest} ${undo(single)}`]
    if (decline.keys > DECLINE_FACTOR * single.keys) {
      const span = `from revision ${decline.first} to ${decline.last}`
      lines.push(`Largest decline: ${keysText(decline.keys)} ${span}. ${undo(decline)}`)
    }
    return lines
  }
}
