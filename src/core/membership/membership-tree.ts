/**
 * The membership in the v2 tree: `/0/members`, `/0/removed_members`, `/0/version`.
 */
import type { MemberId } from '../../base/ids.js'
import { V2_CODES } from '../../base/v2/errors.js'
import {
  CLUSTER_VERSION_PATH,
  MEMBERS_PATH,
  memberAttributesPath,
  memberPath,
  parseMemberPath,
  REMOVED_MEMBERS_PATH,
  raftAttributesPath,
  removedMemberPath,
} from '../../base/v2/paths.js'
import {
  type Attributes,
  type ClusterMember,
  encodeAttributes,
  encodeRaftAttributes,
  parseAttributes,
  parseRaftAttributes,
  type RaftAttributes,
  withoutKey,
} from './cluster-member.js'
import { formatVersion, parseVersion, type Version } from './cluster-version.js'
import type { MembershipTree, TreeNodeView } from './sinks.js'

/** Membership nodes never expire, so the time is irrelevant. */
const nowMs = 0
const isDirectory = false

/** The membership as stored in the v2 tree or the backend. */
export interface StoredMembership {
  readonly members: readonly ClusterMember[]
  readonly removed: readonly MemberId[]
  readonly version: Version | undefined
}

type ReadMembership =
  | { readonly kind: 'read'; readonly stored: StoredMembership }
  | { readonly kind: 'unreadable'; readonly reason: string }

export function saveNewMember(tree: MembershipTree, member: ClusterMember): void {
  const path = raftAttributesPath(member.id)
  const value = encodeRaftAttributes(member)
  const made = tree.create({ path, nowMs, value, isDirectory, isUnique: false })
  if (made.kind === 'error' && made.error.code === V2_CODES.keyExists) {
    tree.update({ path, nowMs, value })
  }
}

export function saveRaftAttributes(
  tree: MembershipTree,
  id: MemberId,
  attributes: RaftAttributes,
): void {
  tree.update({ path: raftAttributesPath(id), nowMs, value: encodeRaftAttributes(attributes) })
}

export function saveAttributes(tree: MembershipTree, id: MemberId, attributes: Attributes): void {
  const value = encodeAttributes(attributes)
  tree.set({ path: memberAttributesPath(id), nowMs, value, isDirectory })
}

export function saveRemoval(tree: MembershipTree, id: MemberId): void {
  tree.delete({ path: memberPath(id), nowMs, isDirectory: true, isRecursive: true })
  saveRemovedId(tree, id)
}

export function saveRemovedId(tree: MembershipTree, id: MemberId): void {
  const path = removedMemberPath(id)
  tree.create({ path, nowMs, value: '', isDirectory, isUnique: false })
}

export function saveVersion(tree: MembershipTree, version: Version): void {
  const value = formatVersion(version)
  tree.set({ path: CLUSTER_VERSION_PATH, nowMs, value, isDirectory })
}

const childrenOf = (tree: MembershipTree, path: string): readonly TreeNodeView[] => {
  const got = tree.get({ path, nowMs, isRecursive: true, isSorted: true })
  return got.kind === 'event' ? (got.event.node.nodes ?? []) : []
}

/**
 * A key counts only if it was published after the last update or promotion of its member. Deleting
 * it with a second write would give the v2 store another index than on etcd members.
 */
function readMember(node: TreeNodeView): ClusterMember | undefined {
  const id = parseMemberPath(node.key)
  if (id === undefined) return undefined
  const [raftNode, attributesNode] = ['raftAttributes', 'attributes'].map((name) =>
    node.nodes?.find((child) => child.key === `${node.key}/${name}`),
  )
  const raft = parseRaftAttributes(raftNode?.value ?? '')
  const attributes = parseAttributes(attributesNode?.value ?? '{}')
  if (raft === undefined || attributes === undefined) return undefined
  const member = { id, ...raft, ...attributes }
  const isKeyCurrent = (attributesNode?.modifiedIndex ?? 0) > (raftNode?.modifiedIndex ?? 0)
  return isKeyCurrent ? member : withoutKey(member)
}

/**
 * Reads the whole membership. An invalid member node makes it unreadable; etcd panics in that case.
 */
export function readMembershipTree(tree: MembershipTree): ReadMembership {
  const members: ClusterMember[] = []
  for (const node of childrenOf(tree, MEMBERS_PATH)) {
    const member = readMember(node)
    if (member === undefined)
      return { kind: 'unreadable', reason: `${node.key} is not a valid member` }
    members.push(member)
  }
  const removed: MemberId[] = []
  for (const node of childrenOf(tree, REMOVED_MEMBERS_PATH)) {
    const id = parseMemberPath(node.key)
    if (id === undefined)
      return { kind: 'unreadable', reason: `${node.key} is not a valid member id` }
    removed.push(id)
  }
  const got = tree.get({ path: CLUSTER_VERSION_PATH, nowMs, isRecursive: false, isSorted: false })
  const text = got.kind === 'event' ? got.event.node.value : undefined
  const version = text === undefined ? undefined : parseVersion(text)
  if (text !== undefined && version === undefined) {
    return { kind: 'unreadable', reason: `${text} is not in dotted-tri format` }
  }
  return { kind: 'read', stored: { members, removed, version } }
}
