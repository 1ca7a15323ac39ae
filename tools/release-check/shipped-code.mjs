/** Identifies the code that a release ships, so that a result of the release check counts only for that code. */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'

/** Tests, pages and their tools. Any other file counts as shipped, so a new directory cannot be overlooked. */
const NOT_SHIPPED =
  /^(test|docs|bench|\.ci|\.github|tools\/(check|ci|generate|release-check))\/|^(tools\/surface|vitest\.config|biome\.json)|\.md$/

/** A hash of the shipped files in the working directory, including uncommitted changes. Needs a git checkout. */
export function hashShippedCode() {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard']
  const hash = createHash('sha1')
  for (const path of execFileSync('git', args, { encoding: 'utf8' }).split('\0').sort()) {
    const stat = NOT_SHIPPED.test(path) ? undefined : statSync(path, { throwIfNoEntry: false })
    if (stat?.isFile()) hash.update(`${path} ${stat.mode & 0o100}\0`).update(readFileSync(path))
  }
  return hash.digest('hex')
}
