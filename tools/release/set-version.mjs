/** `npm run set-version -- VERSION`: sets the version everywhere, and dates its section of the changelog. */
import { readFileSync, writeFileSync } from 'node:fs'
import { LAST_RELEASE } from '../check/releases.mjs'
import { parseCommandLine } from '../lib/command-line.mjs'
import { fail } from './fail.mjs'
import { isVersion, VERSION_PLACES } from './version-places.mjs'

/** The heading of the changelog's first section, with its date if it has one. */
const FIRST_SECTION = /^## .*\n(\n\*[\d-]+\*\n)?/m

const { release } = parseCommandLine({
  description: "Set the project's version, and give its section of the changelog today's date.",
  usage: '<release>',
  positionals: { release: { type: 'string', describe: 'the new version, such as 1.2.0' } },
})
if (!isVersion(release)) fail(`"${release}" is not a version; use three numbers, such as 1.2.0`)
const newest = LAST_RELEASE.version
if (release.localeCompare(newest, 'en', { numeric: true }) <= 0)
  fail(`${newest} is already released; choose a later version`)

const heading = `## ${release}\n\n*${new Date().toISOString().slice(0, 10)}*\n`
const edits = [
  ...[...VERSION_PLACES].map(([path, pattern]) => [path, pattern, release]),
  ['CHANGELOG.md', FIRST_SECTION, heading],
]
// Every file is checked before the first one is written.
const texts = edits.map(([path, pattern, replacement]) => {
  const text = readFileSync(path, 'utf8')
  if (text.search(pattern) < 0) fail(`${path} has no version that matches ${pattern}`)
  return [path, text.replace(pattern, replacement)]
})
for (const [path, text] of texts) writeFileSync(path, text)
console.log(`Set the version to ${release} in ${texts.length} files.`)
