/** More revisions than a cluster can have used since a backup. */
export const REVISION_BUMP = 1_000_000_000

const CLOCK_START_MS = Date.UTC(2026, 0, 1)
/**
 * More than a cluster sustains, and low enough to keep revisions below 10^14 for 30 years. Lua
 * prints larger numbers with an exponent.
 */
const REVISIONS_PER_MS = 100

/** A revision that no cluster has reached that started from an earlier result, or from 1. */
export const clockRevision = (nowMs: number): number =>
  Math.max(REVISION_BUMP, Math.floor(nowMs - CLOCK_START_MS) * REVISIONS_PER_MS)
