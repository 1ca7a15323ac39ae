// Goal: the manual pages have every command and flag. Method: they are what tools/generate/man-pages.ts writes; UPDATE_GOLDEN=1
// rewrites them.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, test } from 'vitest'
import { manPages } from '../../tools/generate/man-pages.js'

const directory = join(resolve(import.meta.dirname, '../..'), 'docs/man')

test.each(Object.keys(manPages))('%s is up to date with the command definitions', (name) => {
  if (process.env.UPDATE_GOLDEN === '1') {
    mkdirSync(directory, { recursive: true })
    writeFileSync(join(directory, name), manPages[name] ?? '')
  }
  expect(readFileSync(join(directory, name), 'utf8')).toBe(manPages[name])
})

test('package.json lists every man page', () => {
  const { man } = JSON.parse(readFileSync(join(directory, '../../package.json'), 'utf8'))
  expect(man).toEqual(Object.keys(manPages).map((name) => `docs/man/${name}`))
})
