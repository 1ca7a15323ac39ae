/**
 * `npm run pin-release`: records the checked-out commit as a release. The compatibility tests then compare later commits with
 * it, and operators find it in the table of releases.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { delimiter, resolve } from 'node:path'
import { RELEASES } from '../check/releases.mjs'
import { parseCommandLine } from '../lib/command-line.mjs'
import { fail } from './fail.mjs'

const read = (path) => readFileSync(path, 'utf8')
const edit = (path, change) => writeFileSync(path, change(read(path)))
const run = (program, ...args) =>
  execFileSync(program, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] })

parseCommandLine({ description: 'Record the checked-out commit as a release.' })
const { version } = JSON.parse(read('package.json'))
const previous = RELEASES.at(-1)
if (RELEASES.some((release) => release.version === version))
  fail(`${version} is already pinned; run "npm run set-version" for the next release`)
if (/^## (.*)/m.exec(read('CHANGELOG.md'))?.[1] !== version)
  fail(`the first section of CHANGELOG.md is not ${version}; run "npm run set-version"`)
if (run('git', 'status', '--porcelain') !== '')
  fail('the working directory has uncommitted changes; a release must be a commit')
const commit = run('git', 'rev-parse', 'HEAD').trim()

console.log(`Recording the stored data of ${version}.`)
execFileSync('tools/release/record-stored-data.sh', [version], { stdio: 'inherit' })

console.log(`Recording the public surface of ${version}, which takes about two minutes.`)
process.env.PATH = [resolve('.tmp/gobin'), process.env.PATH].join(delimiter)
const surface = `surface-${version}.txt`
writeFileSync(`test/golden/${surface}`, run('tools/check/surface.sh', 'bin/etcd'))

// Only the newest surface is stored whole.
const previousDiff = `surface-${previous.version}.diff`
const diff = spawnSync('diff', [`test/golden/${surface}`, previous.surface], { encoding: 'utf8' })
if (diff.status !== 0 && diff.status !== 1) fail(`diff failed: ${diff.error ?? diff.stderr}`)
writeFileSync(`test/golden/${previousDiff}`, diff.stdout)
rmSync(previous.surface)

const changes = `surface-changes-${version}.txt`
const [header] = /^(#.*\n)*/.exec(read(previous.changes))
writeFileSync(`test/golden/${changes}`, header.replace(previous.version, version))

edit('test/suites/release/releases.txt', (text) => {
  const earlier = text.replace(`surface-${previous.version}.txt`, previousDiff)
  return `${earlier}${version} ${commit} ${surface} ${changes}\n`
})
edit('docs/operate/upgrade.md', (text) =>
  text.replace(`| ${previous.version} |`, `| ${version} | \`${commit}\` |\n$&`),
)
edit('CHANGELOG.md', (text) => text.replace(/^## /m, '## Unreleased\n\n$&'))
console.log(`Pinned ${version} at ${commit}. Review the changes, and commit them.`)
