import type { MemberId } from '../../base/ids.js'

/** One member's hash of the revision range that all members hashed. */
interface MemberHash {
  readonly id: MemberId
  readonly hash: number
}

/** The result of comparing hashes that should be equal. */
export type HashVerdict =
  | Readonly<{ kind: 'equal' }>
  /** A quorum agrees on one hash, and `members` differ from it. */
  | Readonly<{ kind: 'minority'; members: readonly MemberHash[] }>
  /** No hash has a quorum, so it is unknown whose data is corrupt. */
  | Readonly<{ kind: 'undecided'; members: readonly MemberHash[] }>

/**
 * Compares the hashes of the comparable members of a cluster of `memberCount`. The local member
 * counts like any other, since its own data may be the corrupt copy.
 */
export function judgeHashes(hashes: readonly MemberHash[], memberCount: number): HashVerdict {
  const votes = new Map<number, number>()
  for (const { hash } of hashes) votes.set(hash, (votes.get(hash) ?? 0) + 1)
  if (votes.size <= 1) return { kind: 'equal' }
  const quorum = Math.floor(memberCount / 2) + 1
  const agreed = [...votes].find(([, count]) => count >= quorum)
  if (agreed === undefined) return { kind: 'undecided', members: hashes }
  return { kind: 'minority', members: hashes.filter(({ hash }) => hash !== agreed[0]) }
}
