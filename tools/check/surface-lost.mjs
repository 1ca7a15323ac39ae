/**
 * Lists what a release offered and the current program does not. Exits with 1 if anything is lost.
 *
 * Usage: node tools/check/surface-lost.mjs NOW                    compares with the surface of the last release
 *        node tools/check/surface-lost.mjs RELEASED NOW CHANGES   compares with one recorded surface
 *
 * RELEASED and NOW are outputs of tools/check/surface.sh. CHANGES lists intended differences as `SECTION | LINE | REASON`, where
 * SECTION and LINE are regular expressions for a whole section title and a whole line.
 */
import { readFileSync } from 'node:fs'
import { parseCommandLine } from '../lib/command-line.mjs'
import { LAST_RELEASE, surfaceFiles } from './releases.mjs'

/** The differences that are allowed from every release. */
const ALWAYS_ALLOWED = new URL('../../test/golden/surface-changes.txt', import.meta.url)

/** The lines of a surface by section title. */
function sections(surface) {
  const found = new Map()
  let lines = new Set()
  for (const line of surface.split('\n')) {
    if (line.startsWith('## ')) {
      lines = new Set()
      // One title includes the number of flags in --help.
      found.set(line.slice(3).replace(/ \(\d+ are there\)$/, ''), lines)
    } else if (line.trim() !== '') lines.add(line)
  }
  return found
}

function rulesIn(file) {
  return readFileSync(file, 'utf8')
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => line.split(' | ').map((part) => part.trim()))
    .map(([section, pattern]) => ({
      section: new RegExp(`^(?:${section})$`),
      pattern: new RegExp(`^(?:${pattern})$`),
    }))
}

function compare({ name, released, now, changes }) {
  const allowed = [ALWAYS_ALLOWED, changes].flatMap(rulesIn)
  const offered = sections(readFileSync(now, 'utf8'))
  let count = 0
  for (const [title, lines] of sections(readFileSync(released, 'utf8'))) {
    const rules = allowed.filter(({ section }) => section.test(title))
    const left = offered.get(title) ?? new Set()
    const lost = [...lines].filter(
      (line) => !left.has(line) && !rules.some(({ pattern }) => pattern.test(line)),
    )
    if (lost.length > 0)
      process.stdout.write(`${title}\n${lost.map((line) => `  - ${line}\n`).join('')}`)
    count += lost.length
  }
  process.stdout.write(`${count} lines of ${name} are lost\n`)
  if (count > 0) process.exitCode = 1
}

const { files: args } = parseCommandLine({
  description: 'Lists what a release offered and the current program does not.',
  usage: '<files..>',
  positionals: { files: { type: 'string', describe: 'NOW, or RELEASED NOW CHANGES' } },
})
if (args.length === 1) {
  const { surface, changes } = surfaceFiles(LAST_RELEASE.version)
  const name = `the surface of ${LAST_RELEASE.version}`
  compare({ name, released: surface, now: args[0], changes })
} else if (args.length === 3) {
  const [released, now, changes] = args
  compare({ name: 'the released surface', released, now, changes })
} else {
  process.stderr.write('usage: node tools/check/surface-lost.mjs NOW | RELEASED NOW CHANGES\n')
  process.exitCode = 2
}
