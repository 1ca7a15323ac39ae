import { reportOmitted } from '../../../support/omitted.js'

/** Whether this is a long run, which tests every pair of versions; CI tests only some. */
export const IS_LONG = process.env.INTEROP_LONG === 'true'

/** These cases in a long run. Otherwise none, and each is reported as a skipped test. */
export function onlyLong<Case>(...cases: readonly Case[]): readonly Case[] {
  if (IS_LONG) return cases
  reportOmitted(cases)
  return []
}
