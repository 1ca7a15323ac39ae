// Goal: the surface check protects what each release added. Method: the newest recorded surface stands in for the current
// one, whole and with one line removed.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { RELEASES, readSurface } from '../../tools/check/releases.mjs'

const root = resolve(import.meta.dirname, '../..')
/** Before this release, only some are pinned. */
const ALL_PINNED_SINCE = '0.10.3'
const NUMERIC = { numeric: true }
const newest = readFileSync(RELEASES.at(-1)?.surface ?? '', 'utf8')

function check(surface: string): Readonly<{ stdout: string; status: number | null }> {
  mkdirSync(join(root, '.tmp'), { recursive: true })
  const directory = mkdtempSync(join(root, '.tmp/surface-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const file = join(directory, 'surface.txt')
  writeFileSync(file, surface)
  const tool = join(root, 'tools/surface-lost.mjs')
  return spawnSync(process.execPath, [tool, file], { encoding: 'utf8' })
}

// The first section describes this checkout. It cannot name its own commit, and a pin would compare it with itself.
test('every release is pinned, except for the first section of the changelog', () => {
  const changelog = readFileSync(join(root, 'CHANGELOG.md'), 'utf8')
  const [, ...earlier] = changelog.match(/(?<=^## )\S+/gm) ?? []
  const pinned = RELEASES.map(({ version }) => version).reverse()
  const sinceAllArePinned = (versions: readonly string[]) =>
    versions.filter((version) => version.localeCompare(ALL_PINNED_SINCE, 'en', NUMERIC) >= 0)
  expect(sinceAllArePinned(pinned)).toEqual(sinceAllArePinned(earlier))
})

test('the newest release keeps the surface of all releases', () => {
  const recorded = RELEASES.filter(({ surface }) => surface !== undefined)
  const stdout = recorded.map(({ version }) => `0 lines of the surface of ${version} are lost\n`)
  expect(check(newest)).toMatchObject({ stdout: stdout.join(''), status: 0 })
})

test('losing a variable fails the check', () => {
  const { stdout, status } = check(newest.replace('\nETCD_JOIN_TOKEN\n', '\n'))
  const version = RELEASES.at(-1)?.version
  expect(stdout).toContain(`  - ETCD_JOIN_TOKEN\n1 lines of the surface of ${version} are lost`)
  expect(status).toBe(1)
})

test('the diffs restore what each earlier release had and lacked', () => {
  const recorded = RELEASES.filter(({ surface }) => surface !== undefined)
  const surfaces = new Map(recorded.map((release) => [release.version, readSurface(release)]))
  expect(surfaces.get('0.9.0')).toContain("\n  --client-threads '-1'\n")
  expect(surfaces.get('0.9.0')).not.toContain('\nETCD_LEADER_PRIORITY\n')
  const { stdout } = check(newest.replace('\nETCD_LEADER_PRIORITY\n', '\n'))
  expect(stdout).toContain('0 lines of the surface of 0.9.0 are lost')
  expect(stdout).toContain('1 lines of the surface of 0.15.0 are lost')
})
