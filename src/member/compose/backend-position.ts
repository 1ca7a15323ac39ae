/** Reads a backend's Raft position and membership, and builds a snapshot from them. */

import { latin1FromBytes } from '../../base/bytes/latin1.js'
import { parseExactJson } from '../../base/format/exact-json.js'
import { type LogIndex, logIndex, memberId, type Term, term } from '../../base/ids.js'
import { MEMBERS_PATH, REMOVED_MEMBERS_PATH } from '../../base/v2/paths.js'
import { readMembershipRows } from '../../core/membership/membership-rows.js'
import {
  type StoredMembership,
  saveAttributes,
  saveNewMember,
  saveRemovedId,
  saveVersion,
} from '../../core/membership/membership-tree.js'
import { V2Store } from '../../core/v2store/store.js'
import type { EngineEntry } from '../../ports/key-value-engine.js'
import { UnreadableStore } from '../../store/backend/unreadable-store.js'
import { ConfState, type Snapshot } from '../../wire/raftpb.js'

const BUCKETS = ['meta', 'members', 'members_removed', 'cluster'] as const
type Rows = Iterable<EngineEntry> | AsyncIterable<EngineEntry>

/** The last entry that a backend has applied, and the membership as of that entry. */
export interface BackendPosition {
  readonly index: LogIndex
  /** 0 in a backend of etcd 3.4. */
  readonly term: Term
  readonly membership: StoredMembership
  /** Undefined in a backend of etcd 3.4. After a restore it describes the old cluster. */
  readonly confState: ConfState | undefined
}

/** A counter of bucket `meta`: big-endian, and 0 when it is absent. */
export const metaCounter = (bytes: Uint8Array | undefined): number =>
  bytes?.reduce((value, byte) => value * 256 + byte, 0) ?? 0

/** `rowsOf` gives the rows of a bucket with etcd's keys. Rejects when a row is corrupt. */
export async function readBackendPosition(
  rowsOf: (bucket: (typeof BUCKETS)[number]) => Rows,
): Promise<BackendPosition> {
  const buckets = new Map<string, Map<string, Uint8Array>>()
  for (const bucket of BUCKETS) {
    const rows = new Map<string, Uint8Array>()
    for await (const { key, value } of rowsOf(bucket))
      rows.set(latin1FromBytes(key), new Uint8Array(value))
    buckets.set(bucket, rows)
  }
  const read = readMembershipRows({ rows: (bucket) => buckets.get(bucket) ?? [] })
  if (read.kind === 'unreadable') throw new UnreadableStore('the membership', read.reason)
  const meta = buckets.get('meta')
  return {
    index: logIndex(metaCounter(meta?.get('consistent_index'))),
    term: term(metaCounter(meta?.get('term'))),
    membership: read.stored,
    confState: parseConfState(meta?.get('confState')),
  }
}

/** Voters and learners only: etcd never enters a joint configuration. */
function parseConfState(row: Uint8Array | undefined): ConfState | undefined {
  const json = row === undefined ? undefined : parseExactJson(latin1FromBytes(row))
  if (!(json instanceof Map)) return undefined
  const ids = (name: string) => {
    const list: unknown = json.get(name)
    return Array.isArray(list) ? list.filter((id) => typeof id === 'bigint').map(memberId) : []
  }
  return ConfState.create({ voters: ids('voters'), learners: ids('learners') })
}

/** The Raft configuration that corresponds to the stored members. */
export function confStateOf({ members }: Pick<StoredMembership, 'members'>): ConfState {
  const ids = (isLearner: boolean) =>
    members.filter((member) => member.isLearner === isLearner).map(({ id }) => id)
  return ConfState.create({ voters: ids(false), learners: ids(true) })
}

/**
 * Builds a snapshot at the backend's last applied entry. Modifies `v2`: its membership is replaced
 * with the backend's.
 */
export function snapshotOfBackend(
  { index, term: entryTerm, membership }: Omit<BackendPosition, 'confState'>,
  v2 = new V2Store(),
): Snapshot {
  for (const path of [MEMBERS_PATH, REMOVED_MEMBERS_PATH]) {
    v2.delete({ path, nowMs: 0, isDirectory: true, isRecursive: true })
  }
  for (const member of membership.members) {
    saveNewMember(v2, member)
    saveAttributes(v2, member.id, member)
  }
  for (const id of membership.removed) saveRemovedId(v2, id)
  if (membership.version !== undefined) saveVersion(v2, membership.version)
  const confState = confStateOf(membership)
  return { data: v2.saveNoCopy(), metadata: { index, term: entryTerm, confState } }
}
