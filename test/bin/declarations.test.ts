// Goal: the package includes every type declaration that its entry points need. Method: follow the
// imports in the build output, and compare them with `files` in package.json.
import { readFileSync } from 'node:fs'
import { posix, resolve } from 'node:path'
import { expect, test } from 'vitest'

const ROOT = resolve(import.meta.dirname, '..', '..')
const read = (path: string) => readFileSync(resolve(ROOT, path), 'utf8')

test('the package includes the declarations that its entry points import', () => {
  const manifest: { files: string[]; exports: Record<string, { types?: string }> } = JSON.parse(
    read('package.json'),
  )
  const entries = Object.values(manifest.exports).flatMap(({ types }) => types ?? [])
  const needed = new Set(entries.map((path) => posix.normalize(path)))
  for (const path of needed)
    for (const [, module] of read(path).matchAll(/(?:from |import\()['"](\.[^'"]+)\.js/g))
      needed.add(posix.join(path, '..', `${module}.d.ts`))
  expect(needed.size).toBeGreaterThan(entries.length)
  const isPacked = (path: string) => manifest.files.some((glob) => posix.matchesGlob(path, glob))
  expect([...needed].filter((path) => !isPacked(path))).toEqual([])
})
