// Goal: a cluster is downgraded one minor version at a time, and only if every member supports the
// target. Method: clusters with and without a downgrade in progress, with members of etcd and of
// this server.
import { describe, expect, test } from 'vitest'
import { SERVER_VERSION } from '../../../src/base/version.js'
import {
  formatVersion,
  parseVersion,
  type Version,
} from '../../../src/core/membership/cluster-version.js'
import {
  checkDowngrade,
  claimedVersion,
  hasReachedTarget,
  isDowngraded,
  nextDowngradeVersion,
  type OtherServer,
} from '../../../src/core/membership/downgrade.js'

function version(text: string): Version {
  const parsed = parseVersion(text)
  if (parsed === undefined) throw new Error(text)
  return parsed
}
/** `3.7 -> 3.6` is a cluster at 3.7 that is being downgraded to 3.6. */
function cluster(text: string) {
  const [at = '', target] = text.split(' -> ')
  const downgrade =
    target === undefined
      ? { isEnabled: false, targetVersion: '' }
      : { isEnabled: true, targetVersion: `${target}.0` }
  return { version: parseVersion(`${at}.0`), downgrade }
}
/** `ours`, an etcd version, or `down` for a member that does not respond. */
const others = (...texts: readonly string[]): readonly OtherServer[] =>
  texts.map((text) => ({
    version: parseVersion(text === 'ours' ? SERVER_VERSION : text),
    isOfThisProgram: text === 'ours',
  }))

test.each<[at: string, beside: readonly string[], to: string | undefined]>([
  ['3.7', ['ours'], undefined],
  ['3.7 -> 3.6', ['ours', 'ours'], '3.6.0'],
  ['3.7 -> 3.6', ['ours', '3.7.1'], '3.6.0'],
  ['3.6 -> 3.5', ['3.6.1', '3.6.1'], '3.5.0'],
  ['3.6 -> 3.6', ['ours'], undefined],
  // An etcd 3.5 member exits when its cluster version is lowered.
  ['3.5 -> 3.4', ['ours', '3.5.33'], undefined],
  ['3.5 -> 3.4', ['ours', 'ours'], '3.4.0'],
  ['3.7 -> 3.6', ['down', 'ours'], undefined],
])('the leader of a cluster at %s with peers %j proposes version %s', (at, beside, to) => {
  const next = nextDowngradeVersion(cluster(at), others(...beside))
  expect(next === undefined ? undefined : formatVersion(next)).toBe(to)
})

test.each<[at: string, beside: readonly string[], isOver: boolean]>([
  ['3.6', ['3.6.1'], false],
  ['3.6 -> 3.6', ['ours', 'ours'], false],
  ['3.6 -> 3.6', ['ours', '3.6.1'], true],
  ['3.6 -> 3.6', ['3.7.4', '3.6.1'], false],
  ['3.6 -> 3.6', ['down', '3.6.1'], false],
])('a downgrade of %s with peers %j is complete: %s', (at, beside, isOver) => {
  expect(isDowngraded(cluster(at), others(...beside))).toBe(isOver)
})

describe('a downgrade request', () => {
  test.each<[at: string, target: string, beside: readonly string[], refusal: string | undefined]>([
    ['3.7', '3.6', ['ours', '3.7.1'], undefined],
    ['3.7', '3.5', [], 'INVALID_DOWNGRADE_TARGET'],
    ['3.7', '3.7', [], 'INVALID_DOWNGRADE_TARGET'],
    ['none', '3.6', [], 'CLUSTER_VERSION_UNAVAILABLE'],
    ['3.7 -> 3.6', '3.6', ['ours'], 'DOWNGRADE_IN_PROGRESS'],
    // Only our members are ready for the next downgrade step.
    ['3.6 -> 3.6', '3.5', ['ours', 'ours'], undefined],
    ['3.6 -> 3.6', '3.5', ['ours', '3.7.1'], 'DOWNGRADE_IN_PROGRESS'],
  ])('from %s to %s with peers %j gives %s', (at, target, beside, refusal) => {
    const to = version(`${target}.0`)
    expect(checkDowngrade(cluster(at), to, others(...beside))).toBe(refusal)
  })
})

test('members report the target version once the cluster has reached it', () => {
  const claims = ['3.7', '3.7 -> 3.6', '3.6 -> 3.6', '3.6'].map(cluster)
  expect(claims.map(claimedVersion)).toEqual([
    SERVER_VERSION,
    SERVER_VERSION,
    '3.6.0',
    SERVER_VERSION,
  ])
  expect(claims.map(hasReachedTarget)).toEqual([false, false, true, false])
})
