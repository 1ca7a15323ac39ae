/**
 * Mutation testing: changes one thing at a time in a folder of src/ and runs the unit tests that come to it. A change that no
 * test notices is listed, and kept in .tmp/mutants/. Ends with 1 when a folder is below what it has to reach.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import yargs from 'yargs'
import { describe, draw, writeChanged } from './sources.mjs'
import { Trial } from './trial.mjs'

/** Percent of the changes that the tests of a folder have to notice. */
const GOALS = {
  base: 90,
  wire: 90,
  'core/apply': 90,
  'core/auth': 90,
  'core/lease': 90,
  'core/membership': 90,
  'core/mvcc': 90,
  'core/raft': 90,
  'core/v2store': 90,
  'store/wal': 80,
  member: 80,
}
const FOLDERS = Object.keys(GOALS)
const REPORTS = '.tmp/mutants'

const words = await yargs(process.argv.slice(2))
  .scriptName('npm run mutants --')
  .usage(
    '$0 [FOLDER...]\n\nChanges a folder of src/ in one place at a time and names what no unit test notices.',
  )
  .positional('FOLDER', { type: 'string', describe: `of ${FOLDERS.join(', ')}; all by default` })
  .option('sample', { type: 'number', describe: 'try so many changes of each folder, not all' })
  .option('seed', { type: 'number', default: 1, describe: 'another seed draws other changes' })
  .strictOptions()
  .check(({ _, sample }) => {
    const unknown = _.filter((folder) => !FOLDERS.includes(folder))
    if (unknown.length > 0)
      throw new Error(`no goal for ${unknown.join(', ')}: one of ${FOLDERS.join(', ')}`)
    if (sample !== undefined && !(sample >= 1)) throw new Error('--sample must be at least 1')
    return true
  })
  .parseAsync()

async function measure(folder) {
  const scratch = join(REPORTS, folder.replaceAll('/', '-'))
  const trial = new Trial(folder, scratch)
  const changes = await writeChanged(folder, join(scratch, 'sandbox'))
  const coverage = await trial.coverage()
  const covered = new Set(coverage.tests.flatMap(([, hits]) => Object.keys(hits)))
  // What a module sets when it is loaded is done before any test.
  const all = changes.filter(({ id }) => covered.has(id) || !coverage.loaded.has(id))
  const drawn = words.sample === undefined ? all : draw(all, words.sample, words.seed)
  const { noticed, slow } = await trial.noticed(drawn, coverage)
  const missed = drawn
    .filter(({ id }) => !noticed.has(id))
    .map((change) => `${describe(change)}${covered.has(change.id) ? '' : ' (no test comes here)'}`)
  writeFileSync(`${scratch}.txt`, `${missed.sort().join('\n')}\n`)
  const indirect = drawn.filter(({ id }) => noticed.has(id) && noticed.get(id) !== 'failed')
  const lines = indirect.map((change) => `${noticed.get(change.id)} ${describe(change)}\n`)
  writeFileSync(`${scratch}-indirect.txt`, lines.sort().join(''))
  const count = (way) => indirect.filter(({ id }) => noticed.get(id) === way).length
  const ways =
    `${count('endless')} by an endless loop, ${count('waiting')} by an endless wait, ` +
    `${count('ended')} by the end of the process, ${count('spoilt')} by a test that fails from then on; ` +
    `${slow.size} timeouts of slow tests not counted`
  const list = `${scratch}.txt`
  return { all: all.length, drawn: drawn.length, noticed: noticed.size, ways, list }
}

mkdirSync(REPORTS, { recursive: true })
const rows = []
for (const folder of words._.length > 0 ? words._ : FOLDERS) {
  const { all, drawn, noticed, ways, list } = await measure(folder)
  const percent = (100 * noticed) / drawn
  const verdict = percent < GOALS[folder] ? `below ${GOALS[folder]} %` : 'enough'
  console.log(`${folder}: ${noticed} of ${drawn} noticed, ${verdict}; the rest: ${list}`)
  console.log(`  ${ways}`)
  rows.push(
    `| \`${folder}\` | ${all} | ${drawn === all ? 'all' : drawn} | ${Math.floor(percent)} % |`,
  )
  if (percent < GOALS[folder]) process.exitCode = 1
}
console.log(['', '| folder | changes | tried | noticed |', '|---|---|---|---|', ...rows].join('\n'))
