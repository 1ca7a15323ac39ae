/** One result file for each group, so that groups which ran separately can form one report. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fail } from '../lib/comparison.mjs'

/**
 * @typedef {object} GroupResult
 * @property {string} group
 * @property {{size: number, seed: number, passes: number, rounds: number, only: string, node: string}} settings
 * @property {{title: string, rounds: import('./trial.mjs').Rows[]}[]} servers the first is etcd
 */

const fileOf = (directory, group) => join(directory, `${group}.json`)

/** Replaces an earlier result of the same group. */
export function saveResult(directory, result) {
  mkdirSync(directory, { recursive: true })
  writeFileSync(fileOf(directory, result.group), `${JSON.stringify(result)}\n`)
}

/** Groups can differ in their version of etcd, but not in anything else. */
const conditionsOf = ({ settings, servers }) =>
  JSON.stringify({ ...settings, servers: servers.slice(1).map(({ title }) => title) })

/** Returns the saved results of these groups. Exits if there are none, or their settings differ. */
export function loadResults(directory, groups) {
  const results = groups
    .map((group) => fileOf(directory, group))
    .filter(existsSync)
    .map((file) => JSON.parse(readFileSync(file, 'utf8')))
  if (results.length === 0) fail(`${directory} has no results of these groups; use --save first`)
  const [first] = results
  const other = results.find((result) => conditionsOf(result) !== conditionsOf(first))
  if (other !== undefined)
    fail(
      `cannot combine ${first.group} and ${other.group}, because their settings differ:\n` +
        `${conditionsOf(first)}\n${conditionsOf(other)}`,
    )
  return results
}
