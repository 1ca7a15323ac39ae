/**
 * Mutation testing: activates one mutant at a time in a directory of src/ and runs the unit tests
 * that cover it. Surviving mutants are listed in .tmp/mutants/. The scores are information, not
 * goals: write a test for a survivor only if a user would notice the fault.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import yargs from 'yargs'
import { testSeed } from '../../../test/support/test-seed.mjs'
import { describe, draw, writeChanged } from './sources.mjs'
import { Trial } from './trial.mjs'

const FOLDERS = [
  'base',
  'wire',
  'core/apply',
  'core/auth',
  'core/lease',
  'core/membership',
  'core/mvcc',
  'core/raft',
  'core/v2store',
  'store/wal',
  'member',
]
const REPORTS = '.tmp/mutants'

const words = await yargs(process.argv.slice(2))
  .scriptName('npm run release-check -- mutants --')
  .usage(
    '$0 [FOLDER...]\n\nRuns mutation tests on directories of src/ and lists the mutants that no unit test detects.',
  )
  .positional('FOLDER', { type: 'string', describe: `of ${FOLDERS.join(', ')}; all by default` })
  .option('sample', { type: 'number', describe: 'try only this many mutants per directory' })
  .option('seed', { type: 'number', default: testSeed(), describe: 'seed of the sample' })
  .strictOptions()
  .check(({ _, sample }) => {
    const unknown = _.filter((folder) => !FOLDERS.includes(folder))
    if (unknown.length > 0)
      throw new Error(`cannot mutate ${unknown.join(', ')}: choose from ${FOLDERS.join(', ')}`)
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
  // Skip mutants that run only when a module loads, because that happens before any test.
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
if (words.sample !== undefined) console.log(`Sampling with --seed ${words.seed}`)
const rows = []
for (const folder of words._.length > 0 ? words._ : FOLDERS) {
  const { all, drawn, noticed, ways, list } = await measure(folder)
  const percent = (100 * noticed) / drawn
  console.log(`${folder}: ${noticed} of ${drawn} noticed; the rest: ${list}`)
  console.log(`  ${ways}`)
  rows.push(
    `| \`${folder}\` | ${all} | ${drawn === all ? 'all' : drawn} | ${Math.floor(percent)} % |`,
  )
}
console.log(['', '| folder | changes | tried | noticed |', '|---|---|---|---|', ...rows].join('\n'))
