// Goal: the names that settings had in etcd 3.4 to 3.6 still work, and the log names their
// replacements. Method: give each as flag, variable and file key, and compare with the newer name;
// then give both names.
import { describe, expect, test } from 'vitest'
import { stringify } from 'yaml'
import { limitationOf } from '../../../src/config/flags/availability.js'
import { environmentName } from '../../../src/config/flags/flag-definition.js'
import { type DeprecatedFlag, deprecatedFlags } from '../../../src/config/flags/flag-table.js'
import type { ConfigOutcome } from '../../../src/config/parse-config.js'
import { configOf, errorOf, given, givenYaml } from '../given.js'

/** A value that is neither the flag's default nor that of any other. */
function otherValue({ kind, default: byDefault, yamlList }: DeprecatedFlag): unknown {
  if (kind === 'boolean') return byDefault !== 'true'
  if (kind === 'duration') return '7s'
  if (kind === 'text') return 'a:1'
  return yamlList === true ? 'stdout' : 77
}

/** The flags that the single warning names; empty if there is none. */
function renamed(outcome: ConfigOutcome): readonly string[] {
  const notices = outcome.kind === 'run' ? outcome.notices : []
  const found = notices.filter(({ message }) => message.startsWith('deprecated flag names'))
  expect(found.length).toBeLessThan(2)
  return (found[0]?.fields.names ?? []) as readonly string[]
}

describe.each(deprecatedFlags)('--$name', (older) => {
  const { name, successor, gate, feature } = older
  const value = otherValue(older)
  const newer = gate === undefined ? `--${successor}=${value}` : `--feature-gates=${gate}=${value}`
  // Without these some flags have no effect.
  const gates = ['CompactHashCheck', 'LeaseCheckpoint']
    .filter((other) => other !== gate)
    .map((other) => `${other}=true`)
  const around = {
    'feature-gates': gates.join(','),
    ...(successor !== 'enable-distributed-tracing' && { 'enable-distributed-tracing': true }),
    'initial-advertise-peer-urls': 'http://10.0.0.1:2380',
  }
  const flags = Object.entries(around).map(([flag, text]) => `--${flag}=${text}`)

  test('is equivalent to the newer name as a flag, variable and file key', () => {
    const wanted = configOf(given([...flags, newer]))
    const isSeen = limitationOf(feature) === undefined
    if (isSeen) expect(wanted).not.toEqual(configOf(given(flags)))
    const text = `--${name}: use ${gate === undefined ? `--${successor}` : newer}`
    for (const outcome of [
      given([...flags, `--${name}=${value}`]),
      given(flags, { [environmentName(name)]: String(value) }),
      givenYaml(stringify({ ...around, [name]: value })),
    ]) {
      expect(configOf(outcome), errorOf(outcome)).toEqual(wanted)
      expect(renamed(outcome)).toEqual([text])
    }
  })

  test('is rejected together with the newer name', () => {
    const text =
      gate === undefined
        ? `cannot set --${name} and --${successor} at the same time, please use --${successor} only`
        : `cannot specify both flags: --${name}=${value} and ${newer} at the same time, please just use ${newer}`
    expect(errorOf(given([`--${name}=${value}`, newer]))).toBe(text)
  })
})

test('one warning lists all deprecated flags, and there is none without them', () => {
  const outcome = given(['--experimental-max-learners=2', '--experimental-enable-lease-checkpoint'])
  expect(renamed(outcome)).toEqual([
    '--experimental-max-learners: use --max-learners',
    '--experimental-enable-lease-checkpoint: use --feature-gates=LeaseCheckpoint=true',
  ])
  expect(renamed(given(['--max-learners=2']))).toEqual([])
})
