// Goal: the source tree follows the project rules, and the checks detect each kind of violation.
// Method: the checks run on src/, and on a small tree that breaks the rules.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import {
  directoryCycles,
  importCycles,
  importsOf,
  layerViolations,
} from '../tools/check/imports.js'
import { LAYERS, layersTable } from '../tools/check/layers.js'
import {
  EARLY_RELEASE_FILES,
  filesWithEarlyReleases,
  oversizedDirectories,
  tidySource,
  unusedBenchScripts,
} from '../tools/check/tidy.js'

const root = resolve(import.meta.dirname, '..')
const src = join(root, 'src')

describe('the source tree', () => {
  const imports = importsOf(src)

  test('follows the line rules', () => {
    expect(tidySource(src)).toEqual([])
  })

  test('imports only from lower layers', () => {
    expect(layerViolations(imports)).toEqual([])
  })

  test('has no import cycles between files', () => {
    expect(importCycles(imports)).toEqual([])
  })

  test('has no import cycles between sibling directories', () => {
    expect(directoryCycles(imports)).toEqual([])
  })

  test.each(['src', 'console', 'test', 'tools', 'bench'])('has small directories in %s', (name) => {
    expect(oversizedDirectories(join(root, name))).toEqual([])
  })

  test('has no unused benchmark script', () => {
    expect(unusedBenchScripts(root)).toEqual([])
  })

  test('names releases before 1.0 only in the listed files, and in each of them', () => {
    expect(filesWithEarlyReleases(root)).toEqual(EARLY_RELEASE_FILES)
  })

  test('is described by the table in ARCHITECTURE.md', () => {
    expect(readFileSync(join(root, 'ARCHITECTURE.md'), 'utf8')).toContain(layersTable())
  })

  test('has its pure layers compiled without the types of Node.js', () => {
    const { include } = JSON.parse(readFileSync(join(root, 'tsconfig.pure.json'), 'utf8'))
    const pure = LAYERS.filter(({ pure }) => pure === 'yes')
    expect(include).toEqual(expect.arrayContaining(pure.map(({ directory }) => `src/${directory}`)))
  })
})

describe('the checks', () => {
  const scratch = join(root, '.tmp/tidy')
  afterEach(() => rmSync(scratch, { recursive: true, force: true }))

  function tree(files: Record<string, string>): string {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(scratch, path)), { recursive: true })
      writeFileSync(join(scratch, path), text)
    }
    return scratch
  }

  test.each([
    ['base/a.ts', '../server/b.js', 'is not below 0'],
    ['backup/a.ts', '../proxy/b.js', 'is not below'],
    ['server/startup/a.ts', '../../cmd/etcd/b.js', 'is not below'],
    ['core/raft/a.ts', '../mvcc/b.js', 'independent'],
    ['member/a.ts', '../platform/b.js', 'use a port'],
    ['api/v3/a.ts', '../../member/b.js', 'declare an interface'],
    ['api/v3/a.ts', '../../index.js', 'in no layer'],
    ['api/v3/a.ts', './b', 'end in .js'],
  ])('reject that %s imports %s', (file, path, reason) => {
    const imports = importsOf(tree({ [file]: `import { b } from '${path}'` }))
    expect(layerViolations(imports)).toEqual([expect.stringContaining(reason)])
  })

  test.each([
    "import type { A } from './a.js'",
    "import {\n  a,\n} from './a.js'",
    "const { a } = await import(\n  './a.js'\n)",
    "export * from './a.js'",
  ])('find a cycle through %j', (text) => {
    const imports = importsOf(tree({ 'member/a.ts': "import './b.js'", 'member/b.ts': text }))
    expect(importCycles(imports)).toEqual(['member/a.ts -> member/b.ts -> member/a.ts'])
  })

  test('find two directories that import each other', () => {
    const imports = importsOf(
      tree({ 'server/x/a.ts': "import '../y/z/b.js'", 'server/y/c.ts': "import '../x/d.js'" }),
    )
    expect(importCycles(imports)).toEqual([])
    expect(directoryCycles(imports)).toEqual(['server/x -> server/y -> server/x'])
  })

  test.each([
    ['core/raft/a.ts', 'const now = Date.now()', 'use the Clock port'],
    ['server/a.ts', 'setTimeout(run, delay)', 'use platform/timers.ts'],
    ['server/a.ts', '// @ts-ignore', 'use a correct type'],
    ['server/a.ts', '  ...[name, values[0]],', 'use the elements themselves'],
    ['server/a.ts', 'run(...[a, b])', 'use the elements themselves'],
    ['other/a.ts', '', 'in no layer'],
  ])('reject %s with %j', (file, text, problem) => {
    expect(tidySource(tree({ [file]: text }))).toEqual([expect.stringContaining(problem)])
  })

  test('tell a release before 1.0 from an IP address and a later release', () => {
    const files = { 'docs/a.md': 'Since 0.10.3.', 'src/b.ts': '10.0.1.2, 0.1.2.3, 1.0.0, 20.19.0' }
    expect(filesWithEarlyReleases(tree(files))).toEqual(['docs/a.md'])
  })

  test('find a benchmark script that only names itself', () => {
    const files = {
      'package.json': '"node bench/run.mjs"',
      'bench/run.mjs': "import './lib/a.mjs'",
      'bench/lib/a.mjs': '',
      'bench/b.mjs': '',
      'bench/c.mjs': '',
      'bench/d.mjs': '// Usage: node bench/d.mjs',
      'docs/page.md': 'Run `bench/b.mjs`.',
      'test/suites/soak/soak.mjs': "import '../../../bench/c.mjs'",
    }
    expect(unusedBenchScripts(tree(files))).toEqual(['bench/d.mjs'])
  })

  test('find an oversized directory', () => {
    const files = Array.from({ length: 33 }, (_, index) => [`base/${index}.ts`, ''])
    expect(oversizedDirectories(tree(Object.fromEntries(files)))).toHaveLength(1)
  })
})
