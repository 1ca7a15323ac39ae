// Goal: `npm run set-version` and `npm run pin-release` make every edit that a release needs, and none if they fail.
// Method: they run in a repository that has copies of the files which they change, and stand-ins for the scripts that record.
import { execFileSync, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { join, resolve } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { LAST_RELEASE } from '../../tools/check/releases.mjs'

const root = resolve(import.meta.dirname, '../..')
const { VERSION_PLACES } = await import(join(root, 'tools/release/version-places.mjs'))
const places: Map<string, RegExp> = VERSION_PLACES
const newest = LAST_RELEASE.version
const COPIED = [
  ...places.keys(),
  'CHANGELOG.md',
  'docs/operate/upgrade.md',
  'test/suites/release/releases.txt',
  'test/golden',
  'tools',
]

function prepare() {
  fs.mkdirSync(join(root, '.tmp'), { recursive: true })
  const cwd = fs.mkdtempSync(join(root, '.tmp/release-commands-'))
  onTestFinished(() => fs.rmSync(cwd, { recursive: true }))
  for (const path of COPIED) fs.cpSync(join(root, path), join(cwd, path), { recursive: true })
  const surface = `#!/bin/sh\ncat test/golden/surface-${newest}.txt; echo a new line\n`
  fs.writeFileSync(join(cwd, 'tools/check/surface.sh'), surface)
  const storedData = '#!/bin/sh\ntouch test/golden/stored-data/release-$1-killed.gz\n'
  fs.writeFileSync(join(cwd, 'tools/release/record-stored-data.sh'), storedData)
  const git = (...args: string[]) => execFileSync('git', args, { cwd, encoding: 'utf8' }).trim()
  function commit(): string {
    git('add', '.')
    git('-c', 'user.name=Test', '-c', 'user.email=test@example.com', 'commit', '-m', 'Commit')
    return git('rev-parse', 'HEAD')
  }
  git('init', '--quiet')
  commit()
  const node = (...args: string[]) => spawnSync(process.execPath, args, { cwd, encoding: 'utf8' })
  const read = (path: string) => fs.readFileSync(join(cwd, path), 'utf8')
  return { git, commit, node, read }
}

test('every place that states the version agrees with package.json', () => {
  const read = (path: string) => fs.readFileSync(join(root, path), 'utf8')
  const { version } = JSON.parse(read('package.json'))
  for (const [path, pattern] of places)
    expect(new Set(read(path).match(pattern)), path).toEqual(new Set([version]))
})

describe.runIf(process.platform === 'linux')('a release', () => {
  test('gets its version in every example, and one dated section of the changelog', () => {
    const { node, git, read } = prepare()
    const before = JSON.parse(read('package.json')).version
    const sections = read('CHANGELOG.md').match(/^## /gm)?.length
    for (const version of ['99.0.0', '99.1.0'])
      expect(node('tools/release/set-version.mjs', version).status).toBe(0)
    expect(JSON.parse(read('package-lock.json')).packages[''].version).toBe('99.1.0')
    expect(git('diff', '--numstat', 'package-lock.json')).toMatch(/^2\t2\t/)
    expect(read('CHANGELOG.md')).toMatch(/^## 99\.1\.0\n\n\*\d{4}-\d\d-\d\d\*\n\n[^*]/m)
    expect(read('CHANGELOG.md').match(/^## /gm)?.length).toBe(sections)
    const examples = fs
      .readdirSync(join(root, 'examples'), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name).slice(root.length + 1))
    const textOf = (path: string) =>
      places.has(path) ? read(path) : fs.readFileSync(join(root, path), 'utf8')
    expect(examples.filter((path) => textOf(path).includes(`etcd-server:${before}`))).toEqual([])
  })

  test.each(['v99.0.0', '99.0', newest])('cannot have the version %s', (version) => {
    const { node, git } = prepare()
    expect(node('tools/release/set-version.mjs', version).status).toBe(1)
    expect(git('status', '--porcelain')).toBe('')
  })

  test('is pinned once, and only as a commit', () => {
    const { node, commit, read } = prepare()
    node('tools/release/set-version.mjs', '99.0.0')
    expect(node('tools/release/pin.mjs').stderr).toContain('uncommitted changes')
    const release = commit()
    expect(node('tools/release/pin.mjs').status).toBe(0)
    expect(read('docs/operate/upgrade.md')).toContain(`| 99.0.0 | \`${release}\` |\n| ${newest}`)
    expect(read('test/golden/stored-data/release-99.0.0-killed.gz')).toBe('')
    expect(read('CHANGELOG.md')).toContain('## Unreleased\n\n## 99.0.0\n')
    expect(read('test/golden/surface-99.0.0.txt')).toContain('a new line')
    expect(() => read(`test/golden/surface-${newest}.txt`)).toThrow('ENOENT')
    const { status, stdout } = node(
      'tools/check/surface-lost.mjs',
      'test/golden/surface-99.0.0.txt',
    )
    expect(status).toBe(0)
    expect(stdout).toBe('0 lines of the surface of 99.0.0 are lost\n')
    commit()
    expect(node('tools/release/pin.mjs').stderr).toContain('99.0.0 is already pinned')
  })
})
