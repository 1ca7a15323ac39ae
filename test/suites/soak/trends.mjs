/** Decides whether a series of samples grows over time. */
import { median } from '../../../bench/lib/medians.mjs'

/**
 * Compares the medians of the second and the last quarter. The first quarter is the warm-up, and
 * medians ignore spikes. The late median may exceed the early one by `factor`, plus `slack`.
 */
export function trendOf(samples, { factor, slack }) {
  const quarter = (number) =>
    samples
      .slice(
        Math.floor((samples.length * number) / 4),
        Math.ceil((samples.length * (number + 1)) / 4),
      )
      .filter(Number.isFinite)
  const [early, late] = [median(quarter(1)), median(quarter(3))]
  const limit = early * factor + slack
  return { early, late, limit, isFlat: late <= limit }
}
