// Goal: the manual pages have every command and flag. Method: they are what tools/generate/man-pages.ts writes; UPDATE_GOLDEN=1
// rewrites them.
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, test } from 'vitest'
import { manPages } from '../../tools/generate/man-pages.js'
import { expectGolden } from '../config/golden.js'

const directory = join(resolve(import.meta.dirname, '../..'), 'docs/man')

test.each(Object.keys(manPages))('%s is up to date with the command definitions', (name) => {
  expectGolden(`docs/man/${name}`, manPages[name] ?? '')
})

test('package.json lists every man page', () => {
  const { man } = JSON.parse(readFileSync(join(directory, '../../package.json'), 'utf8'))
  expect(man).toEqual(Object.keys(manPages).map((name) => `docs/man/${name}`))
})
