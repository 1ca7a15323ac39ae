// Goal: the cluster version reaches the target of a downgrade, also from below. Method: apply the
// leader's decisions until it has none.
import { expect, test } from 'vitest'
import { formatVersion, parseVersion } from '../../../src/core/membership/cluster-version.js'
import { decideVersion } from '../../../src/member/cluster/decide-version.js'

// A restored cluster starts at 3.0 if a member is down at the first election.
test.each(['3.7.0', '3.0.0'])('a downgrade to 3.5 takes the cluster there from %s', (first) => {
  const downgrade = { isEnabled: true, targetVersion: '3.5.0' }
  const others = [{ version: parseVersion('3.7.5'), isOfThisProgram: true }]
  let version = parseVersion(first)
  for (let check = 0; check < 2; check++)
    version = decideVersion({ version, downgrade }, others) ?? version
  expect(version && formatVersion(version)).toBe('3.5.0')
  expect(decideVersion({ version, downgrade }, others)).toBeUndefined()
})
