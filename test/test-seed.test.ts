// Goal: every randomized test follows from one seed, and that seed follows from the commit. Method: temporary
// directories with and without a repository, fast-check as the tests import it, and a search of the test sources.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import fc from 'fast-check'
import { afterAll, expect, test } from 'vitest'
import { releaseSeed, testSeed } from './support/test-seed.mjs'

const root = resolve(import.meta.dirname, '..')
mkdirSync(join(root, '.tmp'), { recursive: true })
const scratch = mkdtempSync(join(root, '.tmp/test-seed-'))
afterAll(() => rmSync(scratch, { recursive: true, force: true }))

const hasGit = spawnSync('git', ['--version']).status === 0

function unpacked(version: string): string {
  const directory = mkdtempSync(join(scratch, 'source-'))
  writeFileSync(join(directory, 'package.json'), JSON.stringify({ version }))
  return directory
}

/** Makes `directory` a repository whose HEAD is `commit`. */
function checkOut(directory: string, commit: string): string {
  for (const name of ['objects', 'refs'])
    mkdirSync(join(directory, '.git', name), { recursive: true })
  writeFileSync(join(directory, '.git/HEAD'), `${commit.padEnd(40, '0')}\n`)
  return directory
}

test.skipIf(!hasGit)('the seed is the first seven hex digits of the commit', () => {
  expect(testSeed({}, checkOut(unpacked('1.0.0'), '455f570e'))).toBe(0x455f570)
  expect(testSeed({ TEST_SEED: '' }, checkOut(unpacked('1.0.0'), 'ffffffff'))).toBe(0xfffffff)
})

test('a tarball has a seed of its own, also inside another repository', () => {
  const seed = testSeed({}, unpacked('1.0.0'))
  expect(Number.isInteger(seed)).toBe(true)
  expect(testSeed({}, unpacked('1.0.0'))).toBe(seed)
  expect(testSeed({}, unpacked('1.0.1'))).not.toBe(seed)
})

test('the seed of a release depends on its version, and not on the commit', () => {
  const seed = releaseSeed(checkOut(unpacked('1.0.0'), '455f570e'))
  expect(testSeed({ TEST_SEED: String(seed) })).toBe(seed)
  expect(releaseSeed(checkOut(unpacked('1.0.0'), 'ffffffff'))).toBe(seed)
  expect(releaseSeed(unpacked('1.0.1'))).not.toBe(seed)
})

test('TEST_SEED overrides the commit', () => {
  expect(testSeed({ TEST_SEED: '0' })).toBe(0)
  expect(testSeed({ TEST_SEED: '2147483647' })).toBe(2 ** 31 - 1)
})

test.each(['455f570e', '-1', '1.5', '2147483648'])('TEST_SEED=%s is rejected', (TEST_SEED) => {
  expect(() => testSeed({ TEST_SEED })).toThrow(`TEST_SEED is "${TEST_SEED}": set it to an integer`)
})

test('a failed property reports the test seed', () => {
  const failing = fc.property(fc.integer(), () => false)
  expect(() => fc.assert(failing)).toThrow(`seed: ${process.env.TEST_SEED},`)
})

test('no test draws from an unseeded source or has a seed variable of its own', () => {
  const unseeded = /Math\.random\(|\brandom(Bytes|Int|FillSync)\(|env\.(?!TEST_)\w+_SEED\b/
  const offenders = readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.[cm]?[jt]s$/.test(name))
    .filter((name) => unseeded.test(readFileSync(join(root, 'test', name), 'utf8')))
  expect(offenders, 'use createRandom(testSeed()) in these files').toEqual([])
})
