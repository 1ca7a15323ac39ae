// Goal: the flag table is the single source of all settings. Method: every flag must mean the same
// on the command line, in the environment and in YAML; flags of unsupported features warn or are
// rejected by name; docs/reference/configuration.md must match tools/generate/config-docs.ts.
import { describe, expect, test } from 'vitest'
import { stringify } from 'yaml'
import { limitationOf } from '../../../src/config/flags/availability.js'
import { environmentName, yamlPath } from '../../../src/config/flags/flag-definition.js'
import { flagTable, type NamedFlag } from '../../../src/config/flags/flag-table.js'
import { parseCommandLine } from '../../../src/config/sources/command-line.js'
import { applyConfigFile } from '../../../src/config/sources/config-file.js'
import { applyEnvironment } from '../../../src/config/sources/environment.js'
import { Settings } from '../../../src/config/sources/settings.js'
import { configurationDocument } from '../../../tools/generate/config-docs.js'
import { errorOf, given } from '../given.js'
import { expectGolden } from '../golden.js'

/** A valid value other than the default. */
function otherText(flag: NamedFlag): string {
  switch (flag.kind) {
    case 'boolean':
      return flag.default === 'true' ? 'false' : 'true'
    case 'duration':
      return '1h1m7s'
    case 'integer':
    case 'unsigned':
    case 'uint32':
      return '77'
    case 'urls':
    case 'origins':
      return 'http://127.0.0.1:1,http://127.0.0.1:2'
    case 'list':
    case 'set':
      return 'a,b'
    case 'choice':
      return flag.choices?.find((choice) => choice !== flag.default) ?? ''
    case 'gates':
      return 'LeaseCheckpoint=true,AllBeta=false'
    case 'address':
      return '1.2.3.4:5'
    default:
      return 'x'
  }
}

function yamlValue(flag: NamedFlag, text: string): unknown {
  if (flag.kind === 'boolean') return text === 'true'
  if (flag.kind === 'duration') return 3_667_000_000_000
  if (['integer', 'unsigned', 'uint32'].includes(flag.kind)) return Number(text)
  return flag.kind === 'list' || flag.yamlList === true ? text.split(',') : text
}

const settable = flagTable.filter((flag) => flag.kind !== 'removed' && flag.kind !== 'ignored')

describe('command line, environment and file mean the same', () => {
  test.each(settable)('$name', (flag) => {
    const text = otherText(flag)
    const line = new Settings('command-line')
    expect(parseCommandLine([`--${flag.name}=${text}`], line).kind).toBe('parsed')
    expect(line.isChanged(flag)).toBe(true)
    if (flag.name !== 'version' && flag.variable !== 'unread') {
      const variable = new Settings('command-line')
      applyEnvironment(variable, { [environmentName(flag.name)]: text })
      expect(variable.get(flag.name)).toEqual(line.get(flag.name))
    }
    const path = yamlPath(flag)
    if (path === undefined) return
    const file = new Settings('file')
    const node = path.reduceRight<unknown>(
      (inner, key) => ({ [key]: inner }),
      yamlValue(flag, text),
    )
    expect(applyConfigFile(stringify(node), file)).toMatchObject({
      kind: 'applied',
      unknownKeys: [],
    })
    expect(file.get(flag.name)).toEqual(line.get(flag.name))
  })
})

describe('every size in bytes accepts a unit', () => {
  // Not chosen by `unit`, which is what a row may lack.
  const sizes = settable.filter(
    ({ name, kind, help = '' }) =>
      ['integer', 'unsigned', 'uint32'].includes(kind) && /\bbytes\b/.test(`${name} ${help}`),
  )

  test('the name or the description of a flag identifies it as a size', () => {
    expect(sizes).toEqual(settable.filter(({ unit }) => unit === 'bytes'))
    expect(sizes.map(({ name }) => name)).toContain('memory-limit')
  })

  test.each(sizes)('$name', (flag) => {
    for (const text of ['512MiB', '512Mi', '5.36870912e+08', '536870912']) {
      const line = new Settings('command-line')
      parseCommandLine([`--${flag.name}`, text], line)
      const variable = new Settings('command-line')
      applyEnvironment(variable, { [environmentName(flag.name)]: text })
      const file = new Settings('file')
      applyConfigFile(`${flag.name}: ${text}`, file)
      for (const settings of [line, variable, file])
        expect(settings.get(flag.name), text).toBe(512 * 2 ** 20)
    }
    expect(given([`--${flag.name}=512MB`])).toMatchObject({
      stderr: expect.stringContaining('write 512MiB'),
    })
  })
})

/** The texts of the one warning about settings without effect; empty when there is none. */
function warned(argv: readonly string[]): readonly string[] {
  const outcome = given(argv)
  expect(outcome.kind, errorOf(outcome)).toBe('run')
  const found = (outcome.kind === 'run' ? outcome.notices : []).filter(
    ({ level, fields }) => level === 'warn' && fields.settings !== undefined,
  )
  expect(found.length).toBeLessThan(2)
  return (found[0]?.fields.settings ?? []) as readonly string[]
}

describe('a flag of an unsupported feature is named in a warning or an error', () => {
  const missing = flagTable.filter((flag) => limitationOf(flag.feature) !== undefined)
  test.each(missing)('$name', (flag) => {
    const text = flag.kind === 'boolean' ? 'true' : otherText(flag)
    const argv = [`--${flag.name}=${text}`]
    const shortfall = limitationOf(flag.feature)
    const wanted = `--${flag.name}: ${shortfall?.why}`
    if (shortfall?.effect === 'warns') expect(warned(argv)).toEqual([wanted])
    else expect(errorOf(given(argv))).toBe(wanted)
  })

  test('a feature gate without effect', () => {
    const gate = '--feature-gates=TxnModeWriteWithSharedBuffer=false'
    expect(warned([gate])).toEqual([expect.stringContaining(`${gate}: `)])
  })
})

test('several such settings are all reported', () => {
  const harmless = ['--memory-mlock', '--experimental-txn-mode-write-with-shared-buffer=false']
  const list = ['--backend-bbolt-freelist-type=map']
  expect(warned([...harmless, ...list])).toEqual([
    expect.stringMatching(/^--memory-mlock: /),
    expect.stringMatching(/^--backend-bbolt-freelist-type: /),
    expect.stringMatching(/^--feature-gates=TxnModeWriteWithSharedBuffer=false: /),
  ])
  const unsafe = ['--experimental-enable-v2v3=/v2', '--experimental-gRPC-addr=127.0.0.1:1']
  expect(errorOf(given([...harmless, ...unsafe]))).toMatch(
    /^--experimental-enable-v2v3: .+; --experimental-gRPC-addr: .+/,
  )
  expect(warned([])).toEqual([])
  expect(
    warned(['--memory-mlock=false', '--enable-grpc-gateway=false', '--metrics=basic']),
  ).toEqual([])
})

test('docs/reference/configuration.md is generated from the table', () => {
  const text = configurationDocument()
  expectGolden('docs/reference/configuration.md', text)
})
