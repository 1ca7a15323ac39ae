// Goal: the check of protections accepts every member that the manual and the examples configure.
// Method: find their command lines and variables, and parse them.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { errorOf, given } from '../given.js'

const pages = readdirSync('docs', { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.md'))
  .map((path) => readFileSync(join('docs', path), 'utf8'))
const manual = [readFileSync('README.md', 'utf8'), ...pages].join('\n').replaceAll('\\\n', ' ')

/** Stands in for the shell and for Kubernetes. */
const expanded = (text: string): string => text.replace(/\$\(\w+\)|\$\{\w+\}|\$\w+/g, 'm1')

test('the commands of the manual start', () => {
  const lines = [...manual.matchAll(/^(?:\$ |npx |bin\/)?etcd (--[^|&>#\n]*)/gm)]
  expect(lines.length).toBeGreaterThan(5)
  for (const [, line = ''] of lines) {
    const argv = expanded(line).replace(/["']/g, '').trim().split(/\s+/)
    // Placeholders, such as that of an invite token, cause other errors.
    expect(errorOf(given(argv)), line).not.toMatch(/has no effect|needs TLS|needs a CA/)
  }
})

test('the production cluster starts', () => {
  const page = expanded(readFileSync('docs/operate/production.md', 'utf8'))
  const variables = [...page.matchAll(/^(ETCD_\w+)=(.*)$/gm)].map((found) => found.slice(1))
  const outcome = given([], Object.fromEntries(variables))
  expect(outcome).toMatchObject({ config: { clientTls: { certAuth: true } } })
})

test.each(['kubernetes.yaml', 'kubernetes-tls.yaml'])('the chart as in %s starts', (name) => {
  const documents = parseAllDocuments(expanded(readFileSync(join('examples', name), 'utf8')))
  const set = documents.map((one) => one.toJS()).find((one) => one?.kind === 'StatefulSet')
  const args: readonly string[] = set.spec.template.spec.containers[0].args
  const flags = args.filter((word) => word.startsWith('--'))
  expect(flags.length).toBeGreaterThan(3)
  expect(given(flags)).toMatchObject({ kind: 'run' })
})
