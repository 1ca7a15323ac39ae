/**
 * `npm run pin-release`: records the checked-out commit as a release. The compatibility tests then compare later commits with
 * it, and operators find it in the table of releases.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { delimiter, resolve } from 'node:path'
import { LAST_RELEASE, RELEASES, surfaceFiles } from '../check/releases.mjs'
import { parseCommandLine } from '../lib/command-line.mjs'
import { fail } from './fail.mjs'

const read = (path) => readFileSync(path, 'utf8')
const edit = (path, change) => writeFileSync(path, change(read(path)))
const run = (program, ...args) =>
  execFileSync(program, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] })

parseCommandLine({ description: 'Record the checked-out commit as a release.' })
const { version } = JSON.parse(read('package.json'))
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
const [pinned, previous] = [version, LAST_RELEASE.version].map(surfaceFiles)
writeFileSync(pinned.surface, run('tools/check/surface.sh', 'bin/etcd'))
const [header] = /^(#.*\n)*/.exec(read(previous.changes))
writeFileSync(pinned.changes, header.replace(LAST_RELEASE.version, version))
for (const file of Object.values(previous)) rmSync(file)

edit('test/suites/release/releases.txt', (text) => `${text}${version} ${commit}\n`)
edit('docs/operate/upgrade.md', (text) =>
  text.replace(`| ${LAST_RELEASE.version} |`, `| ${version} | \`${commit}\` |\n$&`),
)
edit('CHANGELOG.md', (text) => text.replace(/^## /m, '## Unreleased\n\n$&'))
console.log(`Pinned ${version} at ${commit}. Review the changes, and commit them.`)
