// Goal: a test is retried once, and only after a process timeout. Method: a child vitest runs tests that fail on their first
// attempt in different ways; its report goes through the CI summary.
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'

interface Result {
  readonly fullName: string
  readonly status: string
  readonly failureMessages: readonly string[]
  readonly meta: { readonly retriedAfter?: string }
}

const root = resolve(import.meta.dirname, '../..')
mkdirSync(join(root, '.tmp'), { recursive: true })
const reports = mkdtempSync(join(root, '.tmp/retry-policy-'))
let results: readonly Result[] = []

const node = (...args: readonly string[]): Promise<string> =>
  new Promise((done) => execFile(process.execPath, args, { cwd: root }, (_, out) => done(out)))

beforeAll(async () => {
  const report = join(reports, 'fixture.json')
  await node(
    ...['node_modules/vitest/vitest.mjs', 'run', '--config', 'test/ci/fixtures/vitest.config.ts'],
    ...['--reporter=json', `--outputFile.json=${report}`],
    `--reporter=${join(root, 'tools/ci/unhandled-reporter.mjs')}`,
  )
  results = JSON.parse(readFileSync(report, 'utf8')).testResults[0].assertionResults
})
afterAll(() => rmSync(reports, { recursive: true, force: true }))

const resultOf = (title: string): Result | undefined =>
  results.find(({ fullName }) => fullName === title)

test.each(['process timeout', 'process timeout after kill -9'])('retried: %s', (title) => {
  expect(resultOf(title)).toMatchObject({
    status: 'passed',
    meta: { retriedAfter: 'not within 20 ms: it serves' },
  })
})

test('a second timeout fails the test', () => {
  const result = resultOf('process timeout in every attempt')
  expect(result?.status).toBe('failed')
  expect(result?.failureMessages).toHaveLength(2)
})

test.each([
  'assertion',
  'assertion with a retry option',
  'until',
  'until around a process timeout',
  'assertion inside untilReady',
  'expect.poll',
  'test timeout',
  'soft assertion before a process timeout',
  'timeout in afterEach after an assertion',
  'process timeout after a crash',
])('not retried: %s', (title) => {
  expect(resultOf(title)?.status).toBe('failed')
  expect(resultOf(title)?.meta).not.toHaveProperty('retriedAfter')
})

test('the CI summary has the retried tests, the unhandled errors and the diffs', async () => {
  writeFileSync(join(reports, 'steps.tsv'), 'fixture\tfailed: exit code 1\n')
  const summary = await node('tools/ci/summary.mjs', reports)
  expect(summary).toMatch(/^retried: .* > process timeout\n {4}not within 20 ms: it serves$/m)
  expect(summary).toContain('\n    Received: "stale"\n')
  expect(summary).toContain('\n3 retried after a timeout\n')
  expect(summary).toMatch(
    /^failed: .* unhandled error in test.* > stray rejection\n {4}Error: stray$/m,
  )
  expect(summary).toMatch(/\n3 passed, 12 failed, 0 skipped\n$/)
})
