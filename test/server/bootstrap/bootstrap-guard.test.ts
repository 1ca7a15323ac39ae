// Goal: a member does not bootstrap a second cluster alongside its intended one, and gives advice.
// Method: compare a running member's response with the cluster that the flags describe.

import { expect, test } from 'vitest'
import { clusterId, memberId } from '../../../src/base/ids.js'
import { type ClusterMember, encodeMembers } from '../../../src/core/membership/cluster-member.js'
import { Membership } from '../../../src/core/membership/membership.js'
import { bootstrapProblem } from '../../../src/server/bootstrap/bootstrap-guard.js'

const [A, B] = ['http://a:1', 'http://b:1']

function membershipOf(token: string, ...names: readonly string[]): Membership {
  const urlsByName = new Map(names.map((name) => [name, [`http://${name}:1`]]))
  const made = Membership.fromInitialCluster({ urlsByName, token, learnersMax: 1 })
  if (made.kind === 'refused') throw new Error(made.reason)
  return made.membership
}

function own(membership: Membership): ClusterMember {
  const found = membership.memberByName('b')
  if (found === undefined) throw new Error('no b')
  return found
}

/**
 * The error that `b` gets when a running member, of its own cluster or another, has this
 * membership.
 */
function refusal(
  running: Membership,
  change: (member: ClusterMember) => ClusterMember = (m) => m,
  token = 't',
) {
  const membership = membershipOf(token, 'a', 'b')
  const membersJson = encodeMembers(running.members().map(change))
  return bootstrapProblem(
    { membership, own: own(membership), token },
    { clusterId: running.clusterId, membersJson, url: A },
  )
}

test('a member that was left out of a restore is not told to move the restored data away', () => {
  const stored = { members: membershipOf('t', 'a', 'b').members(), removed: [], version: undefined }
  const restored = new Membership({ clusterId: clusterId(7n), stored })
  expect(refusal(restored)).toContain('restore this member like the others')
})

test('a bootstrap is allowed if the others have just bootstrapped the same cluster', () => {
  expect(refusal(membershipOf('t', 'a', 'b'))).toBeUndefined()
})

test('a member that lost its data is advised to get replaced', () => {
  const started = (member: ClusterMember) => ({ ...member, clientUrls: ['http://b:2'] })
  expect(refusal(membershipOf('t', 'a', 'b'), started)).toContain('its data is missing: replace')
})

test('an added member is advised to join, and an unknown one to get added', () => {
  const unnamed = (member: ClusterMember) =>
    member.peerUrls.includes(B) ? { ...member, name: '' } : member
  const added = refusal(membershipOf('first', 'a', 'b'), unnamed)
  expect(added).toContain('was added to it: start this one with --initial-cluster-state existing')
  const command = `add it (etcdctl member add b --peer-urls=${B})`
  expect(refusal(membershipOf('t', 'a'))).toContain(command)
})

test('a new cluster with its own token may replace a running one', () => {
  const started = (member: ClusterMember) => ({ ...member, clientUrls: [`${member.peerUrls[0]}0`] })
  expect(refusal(membershipOf('old', 'a', 'b'), started)).toBeUndefined()
})

test('a member that lost its data does not bootstrap, even after membership changes', () => {
  // `b` was replaced and has a new id; the id of `a` identifies the cluster token.
  const replaced = (member: ClusterMember) =>
    member.peerUrls.includes(B)
      ? { ...member, id: memberId(7n), clientUrls: ['http://b:2'] }
      : member
  const running = membershipOf('t', 'a', 'b', 'c')
  expect(refusal(running, replaced)).toContain('the same --initial-cluster')
})

test('the default token does not mark a new cluster as distinct', () => {
  const other = membershipOf('restored', 'a', 'b')
  const text = refusal(other, (member) => member, 'etcd-cluster')
  expect(text).toContain('needs an --initial-cluster-token of its own')
})
