// Goal: version compatibility follows etcd's rules. Method: pairs of versions with etcd's result.
import { describe, expect, test } from 'vitest'
import {
  compareVersions,
  decideClusterVersion,
  detectInvalidDowngrade,
  formatVersion,
  isCompatibleWithCluster,
  isValidVersionChange,
  joinableRange,
  parseVersion,
  reportedStorageVersion,
  shortVersion,
  storageVersionOf,
  takesV3Entries,
  type Version,
  versionToPropose,
} from '../../../src/core/membership/cluster-version.js'

function version(text: string): Version {
  const parsed = parseVersion(text)
  if (parsed === undefined) throw new Error(text)
  return parsed
}
const shown = (value: Version | undefined): string | undefined =>
  value === undefined ? undefined : formatVersion(value)

const OWN = { server: version('3.7.4'), minimum: version('3.0.0') }

test('versions are parsed and formatted', () => {
  for (const text of ['3.5.33', '3.6.0-rc.1', '0.0.0']) expect(shown(version(text))).toBe(text)
  expect(shown(version('3.4.0+git'))).toBe('3.4.0')
  expect(shortVersion(version('3.5.0'))).toBe('3.5')
  for (const text of ['', '3.5', 'v3.5.0', '3.5.x', 'not_decided', '3.5.99999999999999999']) {
    expect(parseVersion(text)).toBeUndefined()
  }
})

test('versions are ordered by the rules of semantic versions', () => {
  const ordered =
    '3.4.33 3.5.0-alpha 3.5.0-alpha.1 3.5.0-alpha.2 3.5.0-alpha.10 3.5.0-alpha.x 3.5.0-alpha.x1 3.5.0-beta 3.5.0 3.5.1 3.10.0 4.0.0'
      .split(' ')
      .map(version)
  for (const [at, a] of ordered.entries()) {
    for (const [other, b] of ordered.entries()) {
      expect(Math.sign(compareVersions(a, b))).toBe(Math.sign(at - other))
    }
  }
})

test('the cluster version is the lowest server version, and unknown while a member does not respond', () => {
  expect(shown(decideClusterVersion(['3.5.33', '3.4.23', '3.6.0'].map(version)))).toBe('3.4.0')
  expect(decideClusterVersion([version('3.5.0'), undefined])).toBeUndefined()
  expect(decideClusterVersion([])).toBeUndefined()
})

test.each([
  ['3.4.0', '3.5.0', true],
  ['3.5.0', '3.5.9', false],
  ['3.5.0', '3.4.0', true],
  ['3.6.0', '3.4.0', false],
  ['3.5.0', '4.0.0', false],
  ['4.0.0', '3.9.0', false],
  ['2.3.0', '3.5.0', true],
  ['2.0.0', '3.4.0', true],
  ['3.0.0', '2.3.0', false],
])('the cluster may go from %s to %s: %s', (from, to, expected) => {
  expect(isValidVersionChange(version(from), version(to))).toBe(expected)
})

test('a leader proposes a first version at once and later ones when they differ', () => {
  const minimum = version('3.0.0')
  const propose = (current: string | undefined, decided: string | undefined) =>
    shown(
      versionToPropose({
        current: current === undefined ? undefined : version(current),
        decided: decided === undefined ? undefined : version(decided),
        minimum,
      }),
    )
  expect(propose(undefined, undefined)).toBe('3.0.0')
  expect(propose(undefined, '3.5.33')).toBe('3.5.0')
  expect(propose('3.4.0', '3.5.0')).toBe('3.5.0')
  expect(propose('2.3.0', '3.5.33')).toBe('3.5.0')
  expect(propose('3.5.0', '3.5.0')).toBeUndefined()
  expect(propose('3.5.0', undefined)).toBeUndefined()
})

describe('an invalid downgrade', () => {
  const server = version('3.5.33')
  const detect = (cluster: string | undefined) =>
    detectInvalidDowngrade({
      cluster: cluster === undefined ? undefined : version(cluster),
      server,
    })

  test('is detected if the server version is below the cluster version', () => {
    expect([detect(undefined), detect('3.4.0'), detect('3.5.0')]).toEqual([
      undefined,
      undefined,
      undefined,
    ])
    expect(detect('3.6.0')).toBe(
      'invalid downgrade; server version is lower than determined cluster version',
    )
    expect(detectInvalidDowngrade({ cluster: version('3.7.0') })).toBeUndefined()
  })
})

describe('joining', () => {
  const range = (isDowngrading: boolean) => joinableRange({ ...OWN, isDowngrading })

  test.each([
    [['3.0.0'], true],
    [['3.4.0'], true],
    [['3.5.0', 'not_decided'], true],
    [['3.4.0', '3.6.0'], true],
    [['3.7.0'], true],
    [['3.8.0'], false],
    [['3.4.0', '3.8.0'], false],
    [['2.3.0'], false],
    [['not_decided'], false],
    [[], false],
  ])('a cluster with versions %j is allowed: %s', (others, expected) => {
    expect(isCompatibleWithCluster(others, range(false))).toBe(expected)
  })

  test('during a downgrade also accepts a cluster one minor version higher', () => {
    for (const [cluster, expected] of [
      ['3.9.0', false],
      ['3.8.0', true],
      ['3.7.0', true],
      ['3.5.0', true],
    ] as const)
      expect(isCompatibleWithCluster([cluster], range(true))).toBe(expected)
  })
})

test.each<
  [cluster: string | undefined, takesV3: boolean, row: string | undefined, reported: string]
>([
  [undefined, false, undefined, '3.5.0'],
  ['3.0.0', false, undefined, '3.5.0'],
  ['3.4.0', false, undefined, '3.5.0'],
  ['3.5.0', true, undefined, '3.5.0'],
  ['3.6.0', true, '3.6.0', '3.6.0'],
  ['3.7.0', true, '3.7.0', '3.7.0'],
])('a cluster at %s: v3 requests %s, storage version %s, reported as %s', (text, takesV3, row, reported) => {
  const cluster = text === undefined ? undefined : version(text)
  expect(takesV3Entries(cluster)).toBe(takesV3)
  expect(shown(storageVersionOf(cluster))).toBe(row)
  expect(shown(reportedStorageVersion(cluster))).toBe(reported)
})
