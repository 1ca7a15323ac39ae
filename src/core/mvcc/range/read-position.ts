import type { KeyIndex } from '../key-index/key-index.js'

/** A point in the history, which may lie between two changes of one transaction. */
export interface ReadPosition {
  readonly main: number
  /** Number of changes of revision `main` that are visible; infinite = all. */
  readonly subEnd: number
}

/** The position after all changes of a revision. */
export const positionAfter = (main: number): ReadPosition => ({
  main,
  subEnd: Number.POSITIVE_INFINITY,
})

/** The newest revision at which a compaction removes nothing that is visible at the position. */
export const revisionToHold = ({ main, subEnd }: ReadPosition): number =>
  subEnd === Number.POSITIVE_INFINITY ? main : main - 1

/** The link of the key's revision that is visible at the position; 0 if the key is not live. */
export function visibleLink(index: KeyIndex, slot: number, { main, subEnd }: ReadPosition): number {
  const { chains } = index
  let link = chains.find(index.head(slot), main)
  while (link !== 0 && !chains.isBefore(link, main, subEnd)) link = chains.previous(link)
  return link === 0 || chains.isTombstone(link) ? 0 : link
}
