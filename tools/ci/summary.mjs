/**
 * Prints the summary of .ci/run, whose last line is `N passed, N failed, N skipped`. Exits with 1 unless N failed is 0.
 * Usage: node tools/ci/summary.mjs DIRECTORY
 *
 * DIRECTORY holds `steps.tsv`, with one line `NAME<tab>OUTCOME` per step, the step times in `times.txt`, and the JSON report
 * `NAME.json` of each vitest step.
 * OUTCOME is `passed`, `skipped: REASON`, `omitted: REASON` or `failed: REASON`.
 * A test is skipped if it could not run, and omitted if CI leaves it out to save time. The summary counts the two separately,
 * and writes their names to `skipped.txt` and `omitted.txt` in DIRECTORY.
 * It uses no packages, because it must also work when `npm ci` has failed.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { stripVTControlCharacters } from 'node:util'

/** CI installs everything that these suites need, so a skipped test in them is a failure. */
const SUITES_WITHOUT_SKIPS = /^(interop|client-threads|crash)/
/** Marks the tests that are omitted (test/support/omitted.ts). */
const FULL_RUN_ONLY = '(full run only)'
const LISTED_MAX = 30
const SLOWEST_FILES = 40
/** After this many characters, failures are listed without their messages. Often only the last 20 kB of a log are kept. */
const DETAILS_LENGTH_MAX = 10_000
const MESSAGE_LINES = 12
const DIFF_LINES = 24
const LINE_LENGTH_MAX = 300
const LIBRARY_FRAME = /^\s+at .*(node_modules|\bnode:|<anonymous>\)$)/

const results = { passed: [], skipped: [], omitted: [], retried: [], failed: [] }
const durations = []
/** The titles of the skipped tests, by suite and file. */
const skippedByFile = new Map()
/** One line for each file with omitted tests. */
const samples = []
const omittedSteps = []

const linesOf = (text) => stripVTControlCharacters(text).split('\n')

/** A short diff, or the changed lines of a long one, each with one line of context. */
function changesIn(diff) {
  const lines = linesOf(diff).filter((line) => line !== '')
  if (lines.length <= DIFF_LINES) return lines
  const isChanged = (at) => /^[+-]/.test(lines[at] ?? '')
  return lines.filter((_, at) => [at - 1, at, at + 1].some(isChanged))
}

function withMessage(title, message, diff = '') {
  const own = linesOf(message).filter((line) => !LIBRARY_FRAME.test(line))
  const lines = [...own.slice(0, MESSAGE_LINES), ...changesIn(diff).slice(0, DIFF_LINES)]
  return [title, ...lines.map((line) => line.slice(0, LINE_LENGTH_MAX))].join('\n    ')
}

function countSkipped(file, title) {
  results.skipped.push(`${file} > ${title}`)
  if (!skippedByFile.has(file)) skippedByFile.set(file, [])
  skippedByFile.get(file).push(title)
}

function countFile(suite, { name, status, message, assertionResults, startTime, endTime }) {
  const file = `[${suite}] ${relative('.', name)}`
  durations.push({ file, seconds: Math.round((endTime - startTime) / 1000) })
  const omittedBefore = results.omitted.length
  for (const test of assertionResults) {
    const title = `${file} > ${test.fullName}`
    const retriedAfter = test.meta?.retriedAfter
    if (retriedAfter !== undefined) results.retried.push(withMessage(title, retriedAfter))
    if (test.status === 'passed') results.passed.push(title)
    else if (test.status === 'failed')
      results.failed.push(withMessage(title, test.failureMessages.join('\n'), test.meta?.diff))
    else if (title.includes(FULL_RUN_ONLY)) results.omitted.push(title)
    else if (status !== 'failed' && SUITES_WITHOUT_SKIPS.test(suite))
      results.failed.push(withMessage(title, 'skipped, but CI must run this test'))
    else countSkipped(file, test.fullName)
  }
  const omitted = results.omitted.length - omittedBefore
  const { length } = assertionResults
  if (omitted > 0) samples.push(`${file}: a sample of ${length - omitted} of ${length} tests`)
  if (status === 'failed' && assertionResults.every((test) => test.status !== 'failed'))
    results.failed.push(withMessage(file, message || 'a beforeAll or afterAll hook failed'))
}

function countUnhandled(suite, path) {
  if (!existsSync(path)) return
  for (const { file, test, message } of JSON.parse(readFileSync(path, 'utf8'))) {
    const origin = [file && relative('.', file), test].filter(Boolean).join(' > ')
    results.failed.push(withMessage(`[${suite}] unhandled error in ${origin || 'vitest'}`, message))
  }
}

function countReport(suite, path) {
  try {
    for (const file of JSON.parse(readFileSync(path, 'utf8')).testResults) countFile(suite, file)
    countUnhandled(suite, `${path}.unhandled`)
  } catch (error) {
    results.failed.push(withMessage(`report of step ${suite}`, error.message))
  }
}

/** A step counts as one failure if it failed and its report, if any, shows none: lint, or a killed run. */
function countStep(directory, line) {
  const [name, outcome] = line.split('\t')
  const failedBefore = results.failed.length
  const report = join(directory, `${name}.json`)
  if (existsSync(report)) countReport(name, report)
  if (outcome.startsWith('skipped')) countSkipped('steps', `${name} ${outcome}`)
  else if (outcome.startsWith('omitted')) omittedSteps.push(`${name} ${outcome}`)
  else if (outcome !== 'passed' && results.failed.length === failedBefore)
    results.failed.push(`step ${name} ${outcome}`)
}

const [directory] = process.argv.slice(2)
for (const line of readFileSync(join(directory, 'steps.tsv'), 'utf8').split('\n'))
  if (line !== '') countStep(directory, line)
if (results.passed.length === 0 && results.failed.length === 0) results.failed.push('no test ran')

const skippedFile = join(directory, 'skipped.txt')
writeFileSync(skippedFile, results.skipped.map((line) => `${line}\n`).join(''))
const omittedFile = join(directory, 'omitted.txt')
writeFileSync(
  omittedFile,
  [...omittedSteps, ...samples, ...results.omitted].map((line) => `${line}\n`).join(''),
)
console.log('=== skipped, because they could not run')
for (const [file, titles] of skippedByFile) {
  console.log(`${file}: ${titles.length} skipped`)
  for (const title of titles.slice(0, LISTED_MAX)) console.log(`    ${title}`)
  if (titles.length > LISTED_MAX)
    console.log(`    and ${titles.length - LISTED_MAX} more, listed in ${skippedFile}`)
}
console.log('=== slowest files, in seconds')
durations.sort((one, other) => other.seconds - one.seconds)
for (const { seconds, file } of durations.slice(0, SLOWEST_FILES)) console.log(seconds, file)
// Failures and step times come last, because often only the end of a log is kept.
for (const kind of ['retried', 'failed']) {
  let printedLength = 0
  for (const entry of results[kind].slice(0, LISTED_MAX)) {
    console.log(`${kind}: ${printedLength < DETAILS_LENGTH_MAX ? entry : entry.split('\n')[0]}`)
    printedLength += entry.length
  }
  if (results[kind].length > LISTED_MAX)
    console.log(`and ${results[kind].length - LISTED_MAX} more ${kind}`)
}
const timesFile = join(directory, 'times.txt')
if (existsSync(timesFile))
  console.log(`=== step times\n${readFileSync(timesFile, 'utf8').trimEnd()}`)
const { passed, failed, skipped, omitted, retried } = results
console.log(
  `${omitted.length} tests and ${omittedSteps.length} files or steps were omitted to save time, listed in ${omittedFile}`,
)
console.log(`${retried.length} retried after a timeout`)
console.log(`To reproduce the random inputs: TEST_SEED=${process.env.TEST_SEED} EXAMPLES=all`)
console.log(`${passed.length} passed, ${failed.length} failed, ${skipped.length} skipped`)
process.exitCode = failed.length === 0 ? 0 : 1
