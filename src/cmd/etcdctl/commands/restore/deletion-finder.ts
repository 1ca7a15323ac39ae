import { Decline } from './decline.js'
import type { RevisionChange } from './revision-changes.js'
import { keysText } from './selection.js'

/** A decline is reported if it is this many times the largest single deletion. */
const DECLINE_FACTOR = 2

/** The most short-lived keys, such as locks, that may hide the start of a decline for a while. */
const SHORT_LIVED_MAX = 8

const adviceFor = (first: number): string => `To undo it, restore with --rev ${first - 1}.`

/**
 * Finds the revision that deleted the most keys, and the largest decline in the number of keys,
 * which shows a script that deleted them one by one. It takes bounded memory.
 */
export class DeletionFinder {
  #single = { keys: 0, revision: 0 }
  /** A decline, with its loss and its revision at the lowest point. */
  #largest: { decline: Decline; keys: number; last: number } | undefined
  /** The decline since the number of keys was last at its peak. */
  #decline: Decline | undefined
  /** A decline that new keys have made up for. It continues if they are deleted first. */
  #suspended: Decline | undefined

  add(change: RevisionChange): void {
    const { revision, deletions, creations } = change
    if (deletions > this.#single.keys) this.#single = { keys: deletions, revision }
    if (deletions > creations) this.#decline ??= new Decline(revision)
    this.#decline?.add(change)
    this.#followSuspended(change)
    const decline = this.#decline
    if (decline === undefined) return
    const { keys } = decline
    if (keys <= 0) {
      this.#suspended ??= decline
      this.#decline = undefined
    } else if (keys > (this.#largest?.keys ?? 0)) this.#largest = { decline, keys, last: revision }
  }

  #followSuspended(change: RevisionChange): void {
    const suspended = this.#suspended
    this.#suspended = undefined
    if (suspended === undefined || !suspended.deletesOnlyNew(change)) return
    suspended.add(change)
    if (suspended.keys > 0) this.#decline = suspended
    else if (suspended.keys > -SHORT_LIVED_MAX) this.#suspended = suspended
  }

  /** One line per finding, each with the revision to restore. */
  findings(): string[] {
    const [{ keys, revision }, largest] = [this.#single, this.#largest]
    if (keys === 0) return []
    const single = `Largest deletion: ${keysText(keys)} at revision ${revision}.`
    const lines = [`${single} ${adviceFor(revision)}`]
    if (largest === undefined || largest.keys <= DECLINE_FACTOR * keys) return lines
    const { decline, last } = largest
    const undo = decline.undo(last, largest.keys)
    const sentences = [
      `Largest decline: ${keysText(undo.keys)} from revision ${undo.first} to ${last}.`,
      undo.earlier > 0 &&
        `That omits ${keysText(undo.earlier)} deleted earlier, from revision ${decline.first} on.`,
      undo.outdated > 0 &&
        `${keysText(undo.outdated)} changed during the decline, and would get an older value.`,
      adviceFor(undo.first),
    ]
    // Among deletions of one key each, none is the largest.
    return [...(keys > 1 ? lines : []), sentences.filter(Boolean).join(' ')]
  }
}
