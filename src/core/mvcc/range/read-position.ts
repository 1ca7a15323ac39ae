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
