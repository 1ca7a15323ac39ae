// Goal: the surface check protects what the last release offered. Method: its recorded surface stands in for the current
// one, whole and with one line removed.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { LAST_RELEASE, RELEASES, surfaceFiles } from '../../tools/check/releases.mjs'

const root = resolve(import.meta.dirname, '../..')
const { version } = LAST_RELEASE
const newest = readFileSync(surfaceFiles(version).surface, 'utf8')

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
test('every release since the oldest pinned one is pinned, except for the first section of the changelog', () => {
  const changelog = readFileSync(join(root, 'CHANGELOG.md'), 'utf8')
  const [, ...earlier] = changelog.match(/(?<=^## ).+/gm) ?? []
  const pinned = RELEASES.map((release) => release.version).reverse()
  expect(earlier.slice(0, pinned.length)).toEqual(pinned)
})

test('an unchanged surface passes the check', () => {
  const stdout = `0 lines of the surface of ${version} are lost\n`
  expect(check(newest)).toMatchObject({ stdout, status: 0 })
})

test('losing a variable fails the check', () => {
  const { stdout, status } = check(newest.replace('\nETCD_JOIN_TOKEN\n', '\n'))
  expect(stdout).toContain(`  - ETCD_JOIN_TOKEN\n1 lines of the surface of ${version} are lost`)
  expect(status).toBe(1)
})
