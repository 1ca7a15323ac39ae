/**
 * Goal: the examples in the programming manuals are correct. Method: type-check each as a strict
 * TypeScript program against the built package. test/suites/interop checks that they run and print the
 * documented output.
 */
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, test } from 'vitest'
import { examplesOf, ROOT } from './examples.js'

const PAGES = ['README.md', 'docs/develop/client.md', 'docs/develop/embedding.md']

const SETTINGS = {
  strict: true,
  noUncheckedIndexedAccess: true,
  exactOptionalPropertyTypes: true,
  skipLibCheck: true,
  noEmit: true,
  target: 'ES2022',
  module: 'NodeNext',
  types: ['node'],
}

/** The compiler's diagnostics for programs, keyed by file name. */
function problemsOf(programs: Readonly<Record<string, string>>): string {
  mkdirSync(join(ROOT, '.tmp'), { recursive: true })
  // Inside the package, where its own name resolves to its exports.
  const directory = mkdtempSync(join(ROOT, '.tmp', 'examples-'))
  try {
    for (const [name, code] of Object.entries(programs)) writeFileSync(join(directory, name), code)
    const settings = { compilerOptions: SETTINGS, include: ['*.mts'] }
    writeFileSync(join(directory, 'tsconfig.json'), JSON.stringify(settings))
    const compiler = join(ROOT, 'node_modules/typescript/lib/tsc.js')
    const words = [compiler, '-p', '.', '--pretty', 'false']
    return spawnSync(process.execPath, words, { cwd: directory, encoding: 'utf8' }).stdout
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

test('the examples of the manuals compile in strict TypeScript', () => {
  const programs = PAGES.flatMap((page) =>
    examplesOf(page).map(({ line, code }) => [
      `${basename(page)}.${line}.mts`,
      // Line numbers match those of the page.
      '\n'.repeat(line - 1) + code,
    ]),
  )
  expect(programs.length).toBeGreaterThan(5)
  const wrong = "import { connect } from 'etcd-server/client'\nconnect({}).get(5)\n"
  const problems = problemsOf({ ...Object.fromEntries(programs), 'wrong.mts': wrong })
  // A deliberately invalid program proves that the compiler ran.
  expect(problems.trim().split('\n')).toEqual([
    expect.stringMatching(/^wrong\.mts\(2,17\): error TS2345: Argument of type 'number'/),
  ])
})
