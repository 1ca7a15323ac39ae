/** The first entries of a new cluster's Raft log, and the checks of a joining member. */
import { idToHex, logIndex, term } from '../../base/ids.js'
import { ConfChange, type Entry } from '../../wire/raftpb.js'
import { type ClusterMember, encodeMember, sortMembers } from './cluster-member.js'

/**
 * The entries that every member of a static bootstrap creates for itself: one ConfChange per member
 * by ascending id, at indexes 1 to N in term 1, all committed. Every initial member creates the
 * same entries, whenever it starts.
 */
export function bootstrapEntries(members: readonly ClusterMember[]): readonly Entry[] {
  return sortMembers(members).map((member, at) => ({
    type: 'EntryConfChange',
    term: term(1),
    index: logIndex(at + 1),
    data: ConfChange.encode({
      id: 0n,
      type: 'ConfChangeAddNode',
      nodeId: member.id,
      context: new TextEncoder().encode(encodeMember(member)),
    }),
  }))
}

/** How two lists of peer URLs compare once their names are resolved. */
type UrlComparison =
  | { readonly isEqual: true }
  /** `error` as in etcd's message; `<nil>` if the lists simply differ. */
  | { readonly isEqual: false; readonly error: string }

type AssignedMembers =
  /** The local members under the ids that the running cluster gave them. */
  | { readonly kind: 'assigned'; readonly members: readonly ClusterMember[] }
  | { readonly kind: 'refused'; readonly reason: string }

/** Compares URL lists as strings, ignoring order. */
export function compareUrlTexts(a: readonly string[], b: readonly string[]): UrlComparison {
  const [left, right] = [[...a].sort(), [...b].sort()]
  const isEqual = left.length === right.length && left.every((url, at) => url === right[at])
  return isEqual ? { isEqual } : { isEqual, error: '<nil>' }
}

/**
 * Matches the members of `--initial-cluster` with those of the running cluster by their peer URLs.
 * `compare` takes the resolved host names into account.
 */
export function validateClusterAndAssignIds(
  local: readonly ClusterMember[],
  existing: readonly ClusterMember[],
  compare: (existing: readonly string[], local: readonly string[]) => UrlComparison,
): AssignedMembers {
  if (local.length !== existing.length) {
    return { kind: 'refused', reason: 'member count is unequal' }
  }
  const assigned = [...sortMembers(local)]
  for (const member of sortMembers(existing)) {
    let lastError = '<nil>'
    const at = assigned.findIndex((candidate) => {
      const comparison = compare(member.peerUrls, candidate.peerUrls)
      if (!comparison.isEqual) lastError = comparison.error
      return comparison.isEqual
    })
    const found = assigned[at]
    if (found === undefined) {
      const shown = `(${idToHex(member.id)}, [${member.peerUrls.join(' ')}])`
      const error = `last resolver error (${lastError})`
      const reason = `PeerURLs: no match found for existing member ${shown}, ${error}`
      return { kind: 'refused', reason }
    }
    assigned[at] = { ...found, id: member.id }
  }
  return { kind: 'assigned', members: sortMembers(assigned) }
}
