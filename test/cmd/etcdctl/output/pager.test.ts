// Goal: long output is paged on a terminal, but never for a script. Method: consoles with and
// without a TTY; the pager is a Node.js script that saves its input.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { page } from '../../../../src/cmd/etcdctl/output/pager.js'
import { unixTest } from '../../../support/systems.js'
import { RecordedConsole } from '../recorded-console.js'

let directory: string
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'pager-'))
})
afterAll(() => rmSync(directory, { recursive: true }))

/** A console on a terminal with four rows. */
const atTerminal = () => new RecordedConsole('', true, { rows: 4, columns: 10 })

const LONG = ['one\n', 'two\n', 'three\nfour\n', 'five\n']

test.each([
  ['that fits on the screen', ['one\n', 'two\n'], {}],
  ['where PAGER is cat', LONG, { PAGER: 'cat' }],
  ['where PAGER is empty', LONG, { PAGER: '' }],
  ['at a dumb terminal', LONG, { TERM: 'dumb' }],
  ['where there is no such pager', LONG, { PAGER: 'no-such-pager' }],
])('output %s is printed', async (_, texts, environment) => {
  const console = atTerminal()
  await page({ console, environment }, texts)
  expect(console.stdout).toBe(texts.join(''))
})

test('output that is not a terminal is never paged', async () => {
  const console = new RecordedConsole()
  await page({ console, environment: { PAGER: 'no-such-pager' } }, LONG)
  expect(console.stdout).toBe(LONG.join(''))
})

unixTest.each([
  ['many lines', LONG],
  ['one line that wraps', ['x'.repeat(45)]],
])('output longer than the screen goes to the pager: %s', async (_, texts) => {
  const [program, output] = [join(directory, 'pager.mjs'), join(directory, 'read.txt')]
  writeFileSync(
    program,
    `import { readFileSync, writeFileSync } from 'node:fs'
writeFileSync(process.argv[2], readFileSync(0))`,
  )
  const console = atTerminal()
  await page({ console, environment: { PAGER: `${process.execPath} ${program} ${output}` } }, texts)
  expect(console.stdout).toBe('')
  expect(readFileSync(output, 'utf8')).toBe(texts.join(''))
})
