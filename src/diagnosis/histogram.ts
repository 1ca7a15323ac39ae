/** Cumulative observation counts by bucket upper bound. */
export type Histogram = ReadonlyMap<number, number>

/**
 * Estimates the `share` quantile of the observations between two scrapes, as Prometheus does.
 * Returns undefined if there were none.
 */
export function quantileBetween(
  before: Histogram | undefined,
  after: Histogram | undefined,
  share: number,
): number | undefined {
  const buckets = [...(after ?? [])]
    .map(([upTo, count]) => ({ upTo, count: count - (before?.get(upTo) ?? 0) }))
    .sort((left, right) => left.upTo - right.upTo)
  const wanted = share * (buckets.at(-1)?.count ?? 0)
  // Counters reset when a member restarts.
  if (!(wanted > 0)) return undefined
  let [from, below] = [0, 0]
  for (const { upTo, count } of buckets) {
    if (count >= wanted) {
      if (upTo === Number.POSITIVE_INFINITY) return from
      return from + ((upTo - from) * (wanted - below)) / (count - below)
    }
    ;[from, below] = [upTo, count]
  }
  return undefined
}
