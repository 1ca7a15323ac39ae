/**
 * Estimates a quantile as Prometheus does, by linear interpolation within a bucket. `counts` is per
 * bucket, the last one above all `bounds`. Returns `undefined` without observations.
 */
export function bucketQuantile(
  bounds: readonly number[],
  counts: readonly number[],
  quantile: number,
): number | undefined {
  const total = counts.reduce((sum, count) => sum + count, 0)
  if (total <= 0) return undefined
  const wanted = quantile * total
  let below = 0
  for (const [at, bound] of bounds.entries()) {
    const count = counts[at] ?? 0
    const from = bounds[at - 1] ?? 0
    if (below + count >= wanted) return from + ((bound - from) * (wanted - below)) / count
    below += count
  }
  return bounds.at(-1)
}
