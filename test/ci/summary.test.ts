// Goal: the last line of .ci/run says `0 failed` only if everything passed. Method: the summary tool reads step outcomes and
// vitest reports that the test writes.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const root = resolve(import.meta.dirname, '../..')
const FAILED = 'failed: exit code 1'

type Step = readonly [name: string, outcome: string, report?: string]

/** The report of one test file whose tests have these statuses. */
function report(status: string, ...tests: readonly string[]): string {
  const assertionResults = tests.map((test) => ({
    status: test,
    fullName: 't',
    failureMessages: [],
  }))
  const file = { name: 'a.test.ts', status, message: '', startTime: 0, endTime: 0 }
  return JSON.stringify({ testResults: [{ ...file, assertionResults }] })
}

function runSummary(steps: readonly Step[]) {
  mkdirSync(join(root, '.tmp'), { recursive: true })
  const directory = mkdtempSync(join(root, '.tmp/ci-summary-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const lines = steps.map(([name, outcome]) => `${name}\t${outcome}\n`)
  writeFileSync(join(directory, 'steps.tsv'), lines.join(''))
  for (const [name, , json] of steps)
    if (json !== undefined) writeFileSync(join(directory, `${name}.json`), json)
  const tool = join(root, 'tools/ci/summary.mjs')
  const { stdout, status } = spawnSync(process.execPath, [tool, directory], { encoding: 'utf8' })
  const omitted = readFileSync(join(directory, 'omitted.txt'), 'utf8').trimEnd().split('\n')
  return { lines: stdout.trimEnd().split('\n'), status, omitted }
}

function summarize(...steps: readonly Step[]): readonly [string | undefined, number | null] {
  const { lines, status } = runSummary(steps)
  return [lines.at(-1), status]
}

const UNIT: Step = ['unit', 'passed', report('passed', 'passed')]

test('a run without failures passes, and counts skipped tests and steps', () => {
  const unit: Step = ['unit', 'passed', report('passed', 'passed', 'skipped')]
  expect(summarize(unit, ['lint', 'passed'], ['release', 'skipped: no history'])).toEqual([
    '1 passed, 0 failed, 2 skipped',
    0,
  ])
})

test.each<readonly [string, Step, string]>([
  ['a failed test', ['crash', FAILED, report('failed', 'failed')], '1 passed, 1 failed, 0'],
  ['a step without tests', ['lint', FAILED], '1 passed, 1 failed, 0'],
  ['an unhandled error', ['crash', FAILED, report('passed', 'passed')], '2 passed, 1 failed, 0'],
  ['a file that does not load', ['crash', FAILED, report('failed')], '1 passed, 1 failed, 0'],
  ['a failed hook', ['crash', FAILED, report('failed', 'skipped')], '1 passed, 1 failed, 1'],
  ['a truncated report', ['crash', 'passed', '{"test'], '1 passed, 1 failed, 0'],
  ['a forbidden skip', ['crash', 'passed', report('passed', 'skipped')], '1 passed, 1 failed, 0'],
])('%s counts as one failure', (_, step, counts) => {
  expect(summarize(UNIT, step)).toEqual([`${counts} skipped`, 1])
})

test('what is omitted to save time is reported apart from the skipped tests', () => {
  const crash = report('passed', 'skipped', 'passed').replace('"t"', '"(full run only) t"')
  const { lines, status, omitted } = runSummary([
    ['crash', 'passed', crash],
    ['soak', 'omitted: too long'],
  ])
  expect([lines.at(-1), status]).toEqual(['1 passed, 0 failed, 0 skipped', 0])
  expect(lines).toContainEqual(expect.stringMatching(/^1 tests and 1 files or steps were omitted/))
  expect(omitted).toEqual([
    'soak omitted: too long',
    '[crash] a.test.ts: a sample of 1 of 2 tests',
    '[crash] a.test.ts > (full run only) t',
  ])
})

test('a failure shows the changes of its diff, and no stack frame of a library', () => {
  const failed = JSON.parse(report('failed', 'failed'))
  Object.assign(failed.testResults[0].assertionResults[0], {
    failureMessages: ['wrong\n at x (/node_modules/chai/index.js:1:1)\n at a.test.ts:2:3'],
    meta: { diff: `${'  far\n'.repeat(50)}  near\n\u001b[32m- 0\u001b[39m\n+ 1` },
  })
  const { lines } = runSummary([['unit', FAILED, JSON.stringify(failed)]])
  expect(lines.join('\n')).toMatch(/> t\s+wrong\s+at a\.test\.ts:2:3\s+near\s+- 0\s+\+ 1\n/)
})

test('a run without any test fails', () => {
  expect(summarize(['lint', 'passed'])).toEqual(['0 passed, 1 failed, 0 skipped', 1])
})
