// Goal: an operator can find the commit of every pinned release. Method: look for each line of
// test/suites/release/releases.txt in the manual's table.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { RELEASES } from '../../tools/check/releases.mjs'

test('the manual has the commit of every pinned release', () => {
  const page = readFileSync(new URL('../../docs/operate/upgrade.md', import.meta.url), 'utf8')
  const rows = RELEASES.map(({ version, commit }) => `| ${version} | \`${commit}\` |`)
  expect(rows.filter((row) => !page.includes(row))).toEqual([])
})
