// Goal: no setting is accepted that no code reads. Method: the names of the flags are looked for in the code that builds the
// configuration, and the fields of the configuration in the code that gets it.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { limitationOf } from '../../src/config/flags/availability.js'
import { gateEntries } from '../../src/config/flags/feature-gates.js'
import { flagTable } from '../../src/config/flags/flag-table.js'
import { sourceFiles } from '../../tools/check/imports.js'
import { configOf, given } from './given.js'

const src = fileURLToPath(new URL('../../src', import.meta.url))
const directory = join(src, 'config')
const withoutComments = (file: string): string =>
  readFileSync(file, 'utf8').replace(/\/\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, '')
const files = sourceFiles(src).map((file) => ({ file, text: withoutComments(file) }))

/** Why these need no code. */
const ALWAYS_SO: Readonly<Record<string, string>> = {
  'socket-reuse-address': 'Node.js sets SO_REUSEADDR on every listening socket',
  'experimental-v3demo': 'the v3 API is always served',
}

/** Fields of unimplemented features: the setting causes a warning, and the field is unused. */
const WAITING: Readonly<Record<string, Parameters<typeof limitationOf>[0]>> = {}

test('every flag and gate is read, or says that it has no effect', () => {
  const readers = files
    .filter(({ file }) => file.startsWith(directory) && !/\/flags-[a-z]+\.ts$/.test(file))
    .map(({ text }) => text.replace(/^const RENAMED = [\s\S]*?^\]/m, ''))
    .join('\n')
  const isRead = (name: string): boolean => readers.includes(`'${name}'`)
  const unread = flagTable
    .filter(({ kind }) => kind !== 'ignored' && kind !== 'removed')
    .filter(({ name, feature }) => !isRead(name) && limitationOf(feature) === undefined)
    .map(({ name }): string => name)
  expect(unread.filter((name) => ALWAYS_SO[name] === undefined)).toEqual([])
  const gates = readers.replace(/^export const featureGates = [\s\S]*?^\}/m, '')
  const unreadGates = gateEntries
    .filter(([name, { feature }]) => !gates.includes(`'${name}'`) && !limitationOf(feature))
    .map(([name]) => name)
  expect(unreadGates).toEqual([])
})

/** The properties read from anything named config, by member access or destructuring. */
function namesRead(text: string): readonly string[] {
  const dotted = [...text.matchAll(/\b[cC]onfig\??\.(\w+)/g)].map(([, name = '']) => name)
  const taken = text.matchAll(
    /\{([^{}]*)\}\s*(?:=\s*[\w.#]*[cC]onfig\b|:\s*(?:Pick<)?ServerConfig)/g,
  )
  return [...dotted, ...[...taken].flatMap(([, names = '']) => names.match(/\w+/g) ?? [])]
}

test('every field of the configuration is read, or its setting says that it has no effect', () => {
  const read = new Set(
    files.filter(({ file }) => !file.startsWith(directory)).flatMap(({ text }) => namesRead(text)),
  )
  const fields = Object.keys(configOf(given([])))
  expect(fields.length).toBeGreaterThan(50)
  const unread = fields.filter((name) => !read.has(name))
  const waiting = Object.keys(WAITING).filter((name) => limitationOf(WAITING[name]) !== undefined)
  expect(unread.filter((name) => !waiting.includes(name))).toEqual([])
})
