/**
 * `TEST_SEED` if it is set. Otherwise a seed derived from the commit in `root`, or from its package.json if there is no
 * repository. Throws if `TEST_SEED` is not an integer from 0 to 2^31 - 1.
 */
export function testSeed(env?: Readonly<Record<string, string | undefined>>, root?: string): number

/** A seed that depends only on the version in the package.json of `root`. */
export function releaseSeed(root?: string): number

/** A generator of whole numbers from 0 to `below`, exclusive, deterministic for a seed. */
export function createRandom(seed: number): (below: number) => number
