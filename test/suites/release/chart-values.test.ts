// Goal: the Helm chart keeps every value of the last release. Method:
// compare its schema, which rejects unknown values, with the schema of the release's commit.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, test } from 'vitest'
import { LAST_RELEASE } from '../../../tools/check/releases.mjs'

const root = resolve(import.meta.dirname, '../../..')
const SCHEMA = 'examples/helm/etcd-server/values.schema.json'

interface Schema {
  readonly $ref?: string
  readonly properties?: Readonly<Record<string, Schema>>
  readonly definitions?: Readonly<Record<string, Schema>>
}

/** The dotted names of all values in a schema, such as `backup.s3.bucket`. */
function valuesOf(text: string): readonly string[] {
  const top = JSON.parse(text) as Schema
  const below = (schema: Schema, prefix: string): readonly string[] => {
    const { properties = {} } = top.definitions?.[schema.$ref?.split('/').at(-1) ?? ''] ?? schema
    return Object.entries(properties).flatMap(([name, inner]) => [
      `${prefix}${name}`,
      ...below(inner, `${prefix}${name}.`),
    ])
  }
  return below(top, '')
}

test('the chart keeps the values of the last release', () => {
  const args = ['show', `${LAST_RELEASE.commit}:${SCHEMA}`]
  const released = valuesOf(execFileSync('git', args, { cwd: root, encoding: 'utf8' }))
  const current = new Set(valuesOf(readFileSync(join(root, SCHEMA), 'utf8')))
  expect(released).toContain('backup.s3.bucket')
  expect(released.filter((name) => !current.has(name))).toEqual([])
})
