// Goal: the surface check protects what each release added. Method: the newest recorded surface stands in for the current
// one, whole and with one line removed.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { RELEASES, readSurface } from '../../tools/check/releases.mjs'

const root = resolve(import.meta.dirname, '../..')
const newest = readFileSync(RELEASES.at(-1)?.surface ?? '', 'utf8')

function check(surface: string): Readonly<{ stdout: string; status: number | null }> {
  mkdirSync(join(root, '.tmp'), { recursive: true })
  const directory = mkdtempSync(join(root, '.tmp/surface-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const file = join(directory, 'surface.txt')
  writeFileSync(file, surface)
  const tool = join(root, 'tools/check/surface-lost.mjs')
  return spawnSync(process.execPath, [tool, file], { encoding: 'utf8' })
}

// The first section describes this checkout. It cannot name its own commit, and a pin would compare it with itself.
test('every release is pinned, except for the first section of the changelog', () => {
  const changelog = readFileSync(join(root, 'CHANGELOG.md'), 'utf8')
  const [, ...earlier] = changelog.match(/(?<=^## ).+/gm) ?? []
  const pinned = RELEASES.map(({ version }) => version).reverse()
  // The releases before 1.0 share the last section, and only some of them are pinned.
  expect(earlier.slice(0, -1)).toEqual(pinned.filter((version) => !version.startsWith('0.')))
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
  const addedLater = '\nETCD_PRESSURE_COMPACTION_RETENTION\n'
  const recorded = RELEASES.filter(({ surface }) => surface !== undefined)
  const surfaces = new Map(recorded.map((release) => [release.version, readSurface(release)]))
  expect(surfaces.get('1.0.0')).toContain('\nRelease: 1.0.0\n')
  expect(surfaces.get('1.0.0')).not.toContain(addedLater)
  const { stdout } = check(newest.replace(addedLater, '\n'))
  expect(stdout).toContain('0 lines of the surface of 1.0.0 are lost')
  expect(stdout).toContain('1 lines of the surface of 1.1.0 are lost')
})
