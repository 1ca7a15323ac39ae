/**
 * The seed of all randomized tests. It is derived from the commit, so a second run tries the same inputs and a new commit
 * explores new ones.
 */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

/** Seven hex digits give 28 bits: a test can add an offset and stay within a 32-bit integer. */
const HEX_DIGITS = 7
const SEED_MAX = 2 ** 31 - 1
const ROOT = resolve(import.meta.dirname, '../..')

/** The commit that is checked out in `root`; undefined without a repository or without git. */
function commitOf(root) {
  // A tarball that is unpacked inside another repository must not use that repository's commit.
  if (!existsSync(join(root, '.git'))) return undefined
  const git = spawnSync('git', ['rev-parse', 'HEAD'], { cwd: root, encoding: 'utf8' })
  return git.status === 0 ? git.stdout : undefined
}

const hashOfPackage = (root) =>
  createHash('sha1')
    .update(readFileSync(join(root, 'package.json')))
    .digest('hex')

/** The seed of the release check. It depends only on the version, so that a fix does not draw new cases. */
export function releaseSeed(root = ROOT) {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  return Number.parseInt(createHash('sha1').update(version).digest('hex').slice(0, HEX_DIGITS), 16)
}

export function testSeed(env = process.env, root = ROOT) {
  const given = env.TEST_SEED ?? ''
  if (given === '')
    return Number.parseInt((commitOf(root) ?? hashOfPackage(root)).slice(0, HEX_DIGITS), 16)
  if (/^\d+$/.test(given) && Number(given) <= SEED_MAX) return Number(given)
  throw new Error(
    `TEST_SEED is "${given}": set it to an integer from 0 to ${SEED_MAX}, or unset it to use the commit's seed`,
  )
}

/** A small linear congruential generator, deterministic for a seed. */
export function createRandom(seed) {
  let state = seed >>> 0
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
    return Math.floor((state / 2 ** 32) * below)
  }
}
