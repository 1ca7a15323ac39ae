// Goal: no export, command, flag, metric or error code of the last release disappears by accident.
// Method: compare the reference pages with those of the release's commit. Other tests keep the pages
// equal to the code, but accept a removal once the page has been regenerated.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, test } from 'vitest'
import { LAST_RELEASE } from '../../../tools/check/releases.mjs'

const root = resolve(import.meta.dirname, '../../..')

/**
 * The intended removals. `name` matches the names that the test would report, which start with
 * their scope. A row has no effect once the next release is pinned.
 */
const REMOVED: readonly Readonly<{ page: string; name: RegExp; reason: string }>[] = []

const COMMANDS_AND_FLAGS =
  /(?<scope>^\.SH .*(?:FLAGS|OPTIONS)|(?<=^\\fB)[a-z][^\n[<]*?(?= [[<]|\\fR))|(?<=^\\fB.*)\\-\\-(?:\w|\\-)+/gm
/** Finds names in a page. A match of the group `scope` qualifies the names that follow it. */
const NAMES: Readonly<Record<string, RegExp>> = {
  'docs/reference/client-api.md': /^## (?<scope>etcd-server.*)|(?<=^Exports: .*\[)\w+/gm,
  'docs/reference/errors.md': /(?<=\| `)[A-Z][A-Z\d_]+(?=` \|)|(?<=^\| )\d+ \| \d+/gm,
  'docs/reference/startup-errors.md': /(?<=^\| `)[\w-]+/gm,
  'docs/reference/metrics.md':
    /^\| (?<scope>`\w+` \| [a-z]+) \||(?<=^\| `\w+` \| [a-z]+ \|[^|]* )`\w+`/gm,
  'docs/man/etcdctl.1': COMMANDS_AND_FLAGS,
  'docs/man/etcdutl.1': COMMANDS_AND_FLAGS,
}
const METHODS_AND_OPTIONS = /^#{3,4} (?<scope>.+)|(?<=^ {2}(?:readonly )?)\w+(?=\??: .*[^,]$)/gm

function namesIn(page: string, pattern: RegExp): readonly string[] {
  let scope = ''
  return [...page.matchAll(pattern)].map((match) => {
    if (match.groups?.scope === undefined) return `${scope} ${match[0]}`
    scope = match.groups.scope
    return scope
  })
}

test.each([
  ...Object.entries(NAMES),
  ['docs/reference/client-api.md', METHODS_AND_OPTIONS] as const,
])('%s keeps the names of the last release (%#)', (path, pattern) => {
  const args = ['show', `${LAST_RELEASE.commit}:${path}`]
  const released = namesIn(execFileSync('git', args, { cwd: root, encoding: 'utf8' }), pattern)
  const current = new Set(namesIn(readFileSync(join(root, path), 'utf8'), pattern))
  expect(released.length).toBeGreaterThan(15)
  const isIntended = (name: string): boolean =>
    REMOVED.some((row) => row.page === path && row.name.test(name))
  expect(released.filter((name) => !current.has(name) && !isIntended(name))).toEqual([])
})
