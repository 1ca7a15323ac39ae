import { idToHex, type MemberId, NO_MEMBER } from '../../base/ids.js'
import type { HashKvResult } from '../../core/mvcc/mvcc-store.js'
import type { LogFields } from '../../ports/log.js'
import { judgeHashes } from './hash-verdict.js'
import type { PeerHash } from './peer-hashes.js'

/** Evidence that a member's data is corrupt, with etcd's log message. */
export interface Suspicion {
  /** NO_MEMBER if it is unknown which member is corrupt. */
  readonly id: MemberId
  readonly message: string
  readonly fields: LogFields
}

/** The result of one round: the leader's hashes before and after it, and the peers' hashes. */
interface HashRound {
  readonly leaderId: MemberId
  readonly first: HashKvResult
  readonly second: HashKvResult
  readonly peers: readonly PeerHash[]
}

/** The members that appear corrupt after a round; usually none. */
export function suspicionsOf(round: HashRound): readonly Suspicion[] {
  const { leaderId, first, second } = round
  const suspicions = aheadOfLeader(round)
  const isSameState =
    first.revision === second.revision && first.compactRevision === second.compactRevision
  if (isSameState && first.hash !== second.hash) {
    suspicions.push({
      id: leaderId,
      message: 'found hash mismatch',
      fields: {
        'revision-1': first.revision,
        'compact-revision-1': first.compactRevision,
        'hash-1': first.hash,
        'revision-2': second.revision,
        'compact-revision-2': second.compactRevision,
        'hash-2': second.hash,
      },
    })
  }
  return [...suspicions, ...differing(round)]
}

/** No follower can have applied more than the leader has after a linearizable read. */
function aheadOfLeader({ second, peers }: HashRound): Suspicion[] {
  const suspicions: Suspicion[] = []
  for (const { id, response } of peers) {
    if (response === undefined) continue
    const peer = { 'follower-peer-id': idToHex(id) }
    if (response.revision > second.currentRevision) {
      const message = "revision from follower must be less than or equal to leader's"
      const revisions = {
        'leader-revision': second.currentRevision,
        'follower-revision': response.revision,
      }
      suspicions.push({ id, message, fields: { ...revisions, ...peer } })
    }
    if (response.compactRevision > second.compactRevision) {
      const message = "compact revision from follower must be less than or equal to leader's"
      const revisions = {
        'leader-compact-revision': second.compactRevision,
        'follower-compact-revision': response.compactRevision,
      }
      suspicions.push({ id, message, fields: { ...revisions, ...peer } })
    }
  }
  return suspicions
}

/** Hashes with the same compact revision must be equal. */
function differing({ leaderId, first, peers }: HashRound): readonly Suspicion[] {
  const hashes = [{ id: leaderId, hash: first.hash }]
  for (const { id, response } of peers) {
    if (response?.compactRevision === first.compactRevision)
      hashes.push({ id, hash: response.hash })
  }
  const verdict = judgeHashes(hashes, peers.length + 1)
  if (verdict.kind === 'equal') return []
  const message = 'same compact revision then hashes must match'
  const leader = {
    'leader-compact-revision': first.compactRevision,
    'leader-hash': first.hash,
  }
  if (verdict.kind === 'undecided') {
    const members = hashes.map(({ id, hash }) => `${idToHex(id)}=${hash}`)
    return [{ id: NO_MEMBER, message, fields: { ...leader, hashes: members } }]
  }
  return verdict.members.map(({ id, hash }) => {
    const follower = { 'follower-compact-revision': first.compactRevision, 'follower-hash': hash }
    const fields = { ...leader, ...follower, 'follower-peer-id': idToHex(id) }
    return { id, message, fields }
  })
}
