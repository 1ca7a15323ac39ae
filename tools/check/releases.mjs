/** Reads test/suites/release/releases.txt. */
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'

const root = resolve(import.meta.dirname, '../..')

export const RELEASES = readFileSync(resolve(root, 'test/suites/release/releases.txt'), 'utf8')
  .split('\n')
  .filter((line) => /^\d/.test(line))
  .map((line) => {
    const [version, commit] = line.split(/\s+/)
    return { version, commit }
  })

export const LAST_RELEASE = RELEASES.at(-1)

export const surfaceFiles = (version) => ({
  surface: resolve(root, `test/golden/surface-${version}.txt`),
  changes: resolve(root, `test/golden/surface-changes-${version}.txt`),
})
