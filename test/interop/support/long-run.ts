/** Whether this is a long run, which tests every pair of versions; CI tests only some. */
export const IS_LONG = process.env.INTEROP_LONG === 'true'

/** These in a long run, otherwise none. */
export const onlyLong = <Case>(...cases: readonly Case[]): readonly Case[] => (IS_LONG ? cases : [])
