// The house rules hold for every source file: layers point down only, pure folders stay pure, no import cycles.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { LAYERS, layersTable } from '../tools/check/layers.js'
import { importCycles, tidySource } from '../tools/check/tidy.js'

const src = resolve(import.meta.dirname, '../src')
const scratch = resolve(import.meta.dirname, '../.tmp/tidy/src')

afterAll(() => rmSync(resolve(scratch, '..'), { recursive: true, force: true }))

function write(path: string, text: string): void {
  const file = join(scratch, path)
  mkdirSync(resolve(file, '..'), { recursive: true })
  writeFileSync(file, text)
}

describe('the source tree', () => {
  test('keeps the layers and the house rules', () => {
    expect(tidySource(src)).toEqual([])
  })

  test('has no import cycles', () => {
    expect(importCycles(src)).toEqual([])
  })

  test('is described by the table in ARCHITECTURE.md', () => {
    expect(readFileSync(resolve(src, '../ARCHITECTURE.md'), 'utf8')).toContain(layersTable())
  })

  test('has its pure folders compiled without the types of Node.js', () => {
    const { include } = JSON.parse(readFileSync(resolve(src, '../tsconfig.pure.json'), 'utf8'))
    const pure = LAYERS.filter(({ pure }) => pure === 'yes').map(({ folder }) => `src/${folder}`)
    expect(include).toEqual(expect.arrayContaining(pure))
  })
})

describe('the checker', () => {
  test('finds an upward import, a clock in a pure folder, an API that knows the member, a name that stands twice, and a cycle', () => {
    write('base/low.ts', "import { high } from '../app/high.js'\nexport const low = high\n")
    write('app/high.ts', "import { low } from '../base/low.js'\nexport const high = low\n")
    write('core/raft/timer.ts', 'export const now = () => Date.now()\n')
    write('core/raft/raft-log.ts', "import { key } from '../mvcc/key.js'\nexport const log = key\n")
    write('core/mvcc/key.ts', 'export const key = 1\n')
    write(
      'member/loop.ts',
      "import { open } from '../platform/disk.js'\nexport const loop = open\n",
    )
    write('platform/disk.ts', 'export const open = 1\n')
    write('net/key.ts', 'export const key = 1\n')
    write('api/keys.ts', "export type Loop = import('../member/loop.js').Loop\n")
    const findings = tidySource(scratch).join('\n')
    expect(findings).toContain('base (0) imports app')
    expect(findings).toContain('use the Clock port')
    expect(findings).toContain('core/raft imports core/mvcc')
    expect(findings).toContain('member imports platform')
    expect(findings).toContain('api imports member')
    expect(findings).toContain('net/key.ts:1: named as core/mvcc/key.ts')
    expect(importCycles(scratch)).toHaveLength(1)
  })
})
