/** Factors for a test's timeouts. A machine that is not busy needs only the first. */
const SCALES = [1, 4]
const SCALE_MAX = 20

/**
 * For a test that must let a real timeout or lease expire, after other steps have finished within
 * it. No single timeout is both short and long enough for a busy machine, so `attempt` multiplies
 * its timeouts by `scale`, and is repeated with a larger one if it fails.
 */
export async function withEnoughTime(attempt: (scale: number) => Promise<void>): Promise<void> {
  for (const scale of SCALES) {
    try {
      return await attempt(scale)
    } catch {
      // Only the failure with the longest timeouts counts.
    }
  }
  await attempt(SCALE_MAX)
}
