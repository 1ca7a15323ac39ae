import { describe, test } from 'vitest'

/** Marks a test that is skipped to save time. tools/ci/summary.mjs treats other skips as failures in some suites. */
const MARK = '(full run only)'
const TITLE_LENGTH_MAX = 120

function titleOf(omitted: unknown): string {
  if (typeof omitted === 'string') return omitted
  const { title, name } = omitted as Readonly<{ title?: string; name?: string }>
  return title ?? name ?? JSON.stringify(omitted).slice(0, TITLE_LENGTH_MAX)
}

/** Reports each case as a skipped test. Call it where `test()` could be called. */
export function reportOmitted(cases: readonly unknown[]): void {
  for (const omitted of cases) test.skip(`${MARK} ${titleOf(omitted)}`, () => undefined)
}

/** A `describe` whose tests are reported as skipped unless this is a full run. */
export function describeFullRun(isFullRun: boolean, body: () => void): void {
  describe.runIf(isFullRun)(MARK, body)
}
