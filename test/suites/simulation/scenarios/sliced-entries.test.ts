// Goal: a member that crashes between the slices of an entry applies the whole entry once.
// Method: delete or revoke 12 leased keys in slices of two, flush after the first, and cut the power.
import { afterEach, expect, test } from 'vitest'
import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import { setSimulationSeam } from '../../../../src/base/fault-injection/buggify.js'
import { leaseId } from '../../../../src/base/ids.js'
import {
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
} from '../../../../src/wire/rpc.js'
import { PLAIN_WORLD } from '../world-options.js'
import { Scenario } from './scenario.js'

const KEYS = 12
const LEASE = leaseId(7n)
const REQUESTS = {
  deleteRange: DeleteRangeRequest.encode({
    key: bytesFromLatin1('k'),
    rangeEnd: bytesFromLatin1('l'),
  }),
  leaseRevoke: LeaseRevokeRequest.encode({ ID: LEASE }),
}
afterEach(() => setSimulationSeam(undefined))

test.each([
  ['deleteRange', 'crash'],
  ['deleteRange', 'power-loss'],
  ['leaseRevoke', 'crash'],
  ['leaseRevoke', 'power-loss'],
] as const)('a %s survives a %s between its slices', async (operation, fault) => {
  const scenario = new Scenario(1, { world: PLAIN_WORLD })
  setSimulationSeam({
    buggify: () => false,
    mark: () => undefined,
    threshold: (name) =>
      name === 'txn/slice-keys' || name === 'large-map/shard-entries' ? 2 : undefined,
  })
  const leader = await scenario.settled()
  await scenario.propose(leader, 'leaseGrant', LeaseGrantRequest.encode({ ID: LEASE, TTL: 3600 }))
  for (let at = 0; at < KEYS; at++)
    await scenario.propose(
      leader,
      'put',
      PutRequest.encode({ key: bytesFromLatin1(`k${at}`), lease: LEASE }),
    )
  const { member } = await scenario.settled()
  if (member === undefined) throw new Error('the leader is up')
  const before = member.currentRevision

  member.propose(operation, REQUESTS[operation], () => undefined)
  await scenario.until('a slice is applied', () => (member.store.openChanges?.length ?? 0) > 0)
  expect(member.store.range({ key: 'k', end: 'l' })).toMatchObject({
    count: KEYS,
    revision: before,
  })
  member.backend.flush(true)
  await scenario.until('another slice', () => (member.store.openChanges?.length ?? 0) > 4)
  leader.kill(fault)
  scenario.cluster.heal(leader)

  await scenario.settled()
  for (const node of scenario.cluster.nodes) {
    const { store, lessor } = node.member?.state ?? {}
    expect([store?.currentRevision, store?.liveKeyCount, lessor?.attachedKeyCount]).toEqual([
      before + 1,
      0,
      0,
    ])
    expect(store?.revisionCount).toBe(2 * KEYS)
    expect(lessor?.has(LEASE)).toBe(operation === 'deleteRange')
  }
})
