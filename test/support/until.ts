/** Polling in real time. Tests of real processes use test/suites/interop/support/until.ts instead. */
import { vi } from 'vitest'

/** The test timeout of vitest.config.ts. It only ends the polling of a test that hangs, ms. */
const WITHIN_MS_DEFAULT = 180_000

/** Polls until `condition` holds. Throws after `withinMs`, or as soon as `condition` throws. */
export async function until(
  condition: () => boolean | Promise<boolean>,
  { withinMs = WITHIN_MS_DEFAULT, intervalMs = 2 } = {},
): Promise<void> {
  const endMs = performance.now() + withinMs
  while (!(await condition())) {
    if (performance.now() > endMs) throw new Error(`not reached in ${withinMs} ms: ${condition}`)
    await new Promise((resolve) => setTimeout(resolve, intervalMs))
  }
}

/** Retries `check` until it stops throwing, and returns its result. Throws after a minute. */
export function eventually<Result>(check: () => Result | Promise<Result>): Promise<Result> {
  return vi.waitFor(check, { timeout: 60_000, interval: 50 })
}
