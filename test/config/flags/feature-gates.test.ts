// Goal: --feature-gates controls the same features as in etcd 3.7, by name and by stage. Method:
// parse flag values, and check every gate; the defaults are from the help of etcd 3.7.4.
import { expect, test } from 'vitest'
import { gateStates, isGateOn } from '../../../src/config/flags/feature-gates.js'
import { configOf, given } from '../given.js'

/** The gates that these flags enable. */
const gatesBy = (...flags: readonly string[]): readonly string[] =>
  gateStates(configOf(given(flags.map((text) => `--feature-gates=${text}`))).featureGates)
    .filter(({ isOn }) => isOn)
    .map(({ name }) => name)

test('every gate of etcd 3.7 has its stage, and its default', () => {
  const listed = gateStates({}).map(
    ({ name, stage, isOn }) => `${name}=true|false (${stage} - default=${isOn})`,
  )
  expect(listed).toEqual([
    'AllAlpha=true|false (ALPHA - default=false)',
    'AllBeta=true|false (BETA - default=false)',
    'CompactHashCheck=true|false (ALPHA - default=false)',
    'FastLeaseKeepAlive=true|false (BETA - default=true)',
    'InitialCorruptCheck=true|false (ALPHA - default=false)',
    'LeaseCheckpoint=true|false (ALPHA - default=false)',
    'LeaseCheckpointPersist=true|false (ALPHA - default=false)',
    'PriorityRequest=true|false (ALPHA - default=false)',
    'SetMemberLocalAddr=true|false (ALPHA - default=false)',
    'StopGRPCServiceOnDefrag=true|false (ALPHA - default=false)',
    'TxnModeWriteWithSharedBuffer=true|false (BETA - default=true)',
  ])
  const help = given(['--help'])
  for (const line of listed) expect(help.kind === 'print' && help.stdout).toContain(line)
})

test('a named gate overrides its stage, and repeated flags accumulate', () => {
  const beta = ['FastLeaseKeepAlive', 'TxnModeWriteWithSharedBuffer']
  expect(gatesBy('PriorityRequest=true', 'CompactHashCheck=1')).toEqual([
    ...['CompactHashCheck', 'FastLeaseKeepAlive', 'PriorityRequest'],
    'TxnModeWriteWithSharedBuffer',
  ])
  expect(gatesBy('PriorityRequest=true', 'PriorityRequest=false')).toEqual(beta)
  expect(gatesBy('AllBeta=false')).toEqual([])
  const alpha = gatesBy('AllAlpha=true,CompactHashCheck=false')
  expect(alpha).toContain('InitialCorruptCheck')
  expect(alpha).not.toContain('CompactHashCheck')
  expect(isGateOn({ AllAlpha: true, PriorityRequest: false }, 'PriorityRequest')).toBe(false)
})
