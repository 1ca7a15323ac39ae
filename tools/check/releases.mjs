/** Reads test/suites/release/releases.txt. */
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { applyDiff } from './apply-diff.mjs'

const root = resolve(import.meta.dirname, '../..')
const golden = (name) => resolve(root, 'test/golden', name)

export const RELEASES = readFileSync(resolve(root, 'test/suites/release/releases.txt'), 'utf8')
  .split('\n')
  .filter((line) => /^\d/.test(line))
  .map((line) => {
    const [version, commit, surface, changes] = line.split(/\s+/)
    return { version, commit, surface: golden(surface), changes: golden(changes) }
  })

/** The recorded surface of a release. A `.diff` file has the differences from the next release. */
export function readSurface(release) {
  const text = readFileSync(release.surface, 'utf8')
  if (!release.surface.endsWith('.diff')) return text
  return applyDiff(readSurface(RELEASES[RELEASES.indexOf(release) + 1]), text)
}
