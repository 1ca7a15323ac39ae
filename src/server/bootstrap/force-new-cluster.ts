import {
  idToHex,
  type LogIndex,
  logIndex,
  type MemberId,
  NO_MEMBER,
  nextIndex,
  term,
  ZERO_INDEX,
} from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import {
  encodeMember,
  encodePromoteContext,
  parseConfChangeContext,
} from '../../core/membership/cluster-member.js'
import { dryRunChanges, removesLastVoter } from '../../core/membership/dry-run.js'
import { Membership } from '../../core/membership/membership.js'
import { MemoryStorage } from '../../core/raft/memory-storage.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import type { Log } from '../../ports/log.js'
import { promisedVoid } from '../../store/backend/promised.js'
import { ConfChange, type Entry, type HardState } from '../../wire/raftpb.js'
import { type RescueConfig, rescue } from '../recovery/advice.js'
import type { DataLocation } from '../recovery/data-location.js'
import { membershipIn } from '../recovery/known-members.js'
import { addForcedRemovals } from './forced-removals.js'

type LogStart = Pick<StartPoint, 'id' | 'clusterId' | 'snapshot'>
type Role = 'voter' | 'learner'

/** Stands in for this member's peer URL while another member has it. Nothing listens on port 0. */
const TEMPORARY_PEER_URL = 'http://localhost:0'

/** The entries from index `first` to the end of the Raft log. */
export function entriesFrom(storage: MemoryStorage, first: LogIndex): readonly Entry[] {
  const end = nextIndex(storage.lastIndex())
  const found = first < end ? storage.entries(first, end, Number.POSITIVE_INFINITY) : []
  invariant(typeof found !== 'string', 'the Raft log is in memory at startup')
  return found
}

/** The members and their roles after the whole Raft log. */
function membersAfter(start: LogStart, entries: readonly Entry[]): Map<MemberId, Role> {
  const confState = start.snapshot?.metadata.confState
  const members = new Map<MemberId, Role>()
  for (const id of confState?.voters ?? []) members.set(id, 'voter')
  for (const id of confState?.learners ?? []) members.set(id, 'learner')
  for (const entry of entries) {
    if (entry.type !== 'EntryConfChange') continue
    const change = ConfChange.decode(entry.data)
    const { type, nodeId } = change
    const voters = [...members.keys()].filter((id) => members.get(id) === 'voter')
    if (removesLastVoter(change, voters)) continue
    if (type === 'ConfChangeAddNode') members.set(nodeId, 'voter')
    if (type === 'ConfChangeAddLearnerNode' && !members.has(nodeId)) members.set(nodeId, 'learner')
    if (type === 'ConfChangeRemoveNode') members.delete(nodeId)
  }
  return members
}

/** Members and removed ids after the whole Raft log. Cost: parses the snapshot's v2 store. */
function membershipAfter(start: LogStart, entries: readonly Entry[]): Membership {
  const { snapshot, clusterId } = start
  const stored = membershipIn(snapshot)
  return dryRunChanges({
    membership: new Membership({ clusterId, stored, learnersMax: Number.POSITIVE_INFINITY }),
    voters: snapshot?.metadata.confState.voters ?? [],
    entries,
    appliedIndex: ZERO_INDEX,
  }).membership
}

/** Throws if the Raft log removes this member, which `forceNewCluster` cannot undo. */
export function assertNotRemoved(
  log: LogStart & { readonly entries: readonly Entry[] },
  config: RescueConfig,
): void {
  const { id, entries } = log
  if (membersAfter(log, entries).has(id) || !membershipAfter(log, entries).isRemoved(id)) return
  throw new Error(
    `--force-new-cluster cannot be used on ${config.dataDir}: member ${idToHex(id)} was removed ` +
      'from its cluster, and a removed member ID cannot be reused. Prefer the data directory of ' +
      `a remaining member, which may have newer data; ${rescue(config).text}`,
  )
}

/** This member's peer URLs according to the Raft log, for a configuration that lacks the member. */
function ownUrls(start: StartPoint, entries: readonly Entry[]): readonly string[] {
  let urls: readonly string[] = ['http://localhost:2380']
  for (const entry of entries) {
    if (entry.type !== 'EntryConfChange') continue
    const change = ConfChange.decode(entry.data)
    if (change.nodeId !== start.id || change.context.length === 0) continue
    const context = parseConfChangeContext(new TextDecoder().decode(change.context))
    if (context !== undefined) urls = context.member.peerUrls
  }
  return urls
}

/**
 * Makes this member the only member of its cluster, keeping its data. Appends configuration changes
 * that add the member if it is unknown, promote it if it is a learner, and remove all others. The
 * whole log then counts as committed.
 *
 * Unlike etcd, this keeps uncommitted entries, as an election of this member would. This server
 * persists the commit index only together with the next entries (ARCHITECTURE.md, rules of
 * durability 3), so the newest entries may have been acknowledged although the WAL does not say so.
 *
 * Nothing is written, because startup may still fail. Call `persistForcedCluster` before the member
 * runs. Throws if the member was removed from its cluster.
 */
export function forceNewCluster(
  start: StartPoint,
  options: { readonly log: Log; readonly config: RescueConfig },
): StartPoint {
  const { storage } = start
  const { hardState } = storage.initialState()
  const last = storage.lastIndex()
  const known = entriesFrom(storage, storage.firstIndex())
  // A torn write may have kept the entries of a term but lost the hard state with that term.
  const lastTerm = term(Math.max(hardState.term, known.at(-1)?.term ?? 0))
  if (last > hardState.commit) {
    options.log.info('keeping WAL entries that are not known to be committed', {
      'number-of-kept-WAL-entries': last - hardState.commit,
    })
  }
  const changes: Entry[] = []
  const append = (change: Parameters<typeof ConfChange.encode>[0]): void => {
    changes.push({
      type: 'EntryConfChange',
      term: lastTerm,
      index: logIndex(last + changes.length + 1),
      data: ConfChange.encode(change),
    })
  }
  const members = membersAfter(start, known)
  // Add this voter first, since a configuration needs at least one. A backup has a different id.
  const appendOwn = (type: ConfChange['type'], peerUrls: readonly string[]): void => {
    const member = { id: start.id, peerUrls, isLearner: false, name: '', clientUrls: [] }
    const context = new TextEncoder().encode(encodeMember(member))
    append({ id: 0n, type, nodeId: start.id, context })
  }
  /** Peer URLs that this member can take only after their current owner is removed. */
  let deferredUrls: readonly string[] | undefined
  if (!members.has(start.id)) {
    const membership = membershipAfter(start, known)
    assertNotRemoved({ ...start, entries: known }, options.config)
    const peerUrls = ownUrls(start, known)
    const isTaken = membership.peerUrls().some((url) => peerUrls.includes(url))
    if (isTaken) deferredUrls = peerUrls
    appendOwn('ConfChangeAddNode', isTaken ? [TEMPORARY_PEER_URL] : peerUrls)
  } else if (members.get(start.id) === 'learner') {
    const context = new TextEncoder().encode(encodePromoteContext(start.id))
    append({ id: 0n, type: 'ConfChangeAddNode', nodeId: start.id, context })
  }
  for (const nodeId of [...members.keys()].sort((a, b) => (a < b ? -1 : 1))) {
    if (nodeId !== start.id) append({ id: 0n, type: 'ConfChangeRemoveNode', nodeId })
  }
  if (deferredUrls !== undefined) appendOwn('ConfChangeUpdateNode', deferredUrls)
  const commit = logIndex(last + changes.length)
  const forced: HardState = { term: lastTerm, vote: NO_MEMBER, commit }
  const kept = new MemoryStorage()
  if (start.snapshot !== undefined) {
    kept.applySnapshot({ ...start.snapshot, data: new Uint8Array(0) })
  }
  kept.append([...known, ...changes])
  kept.setHardState(forced)
  return { ...start, storage: kept, isAlone: true, forcedAfter: last }
}

/** Records whom `forceNewCluster` has removed. Call it before `persistForcedCluster`. */
export function recordForcedRemovals(
  { storage, forcedAfter: index }: StartPoint,
  location: Omit<DataLocation, 'walDir'>,
): void {
  invariant(index !== undefined, 'a new cluster was forced')
  const lastTerm = storage.term(index)
  invariant(typeof lastTerm === 'number', 'the Raft log is in memory at startup')
  const ids = entriesFrom(storage, nextIndex(index))
    .map(({ data }) => ConfChange.decode(data))
    .flatMap(({ type, nodeId }) => (type === 'ConfChangeRemoveNode' ? [nodeId] : []))
  addForcedRemovals(location, ids, { index, term: lastTerm })
}

/**
 * Writes the entries that `forceNewCluster` added. After this, the old cluster cannot be rejoined.
 */
export async function persistForcedCluster(
  { storage, wal, forcedAfter }: StartPoint,
  log: Pick<Log, 'info'>,
): Promise<void> {
  invariant(forcedAfter !== undefined, 'a new cluster was forced')
  const { hardState } = storage.initialState()
  const entries = entriesFrom(storage, nextIndex(forcedAfter))
  await promisedVoid((done) => wal.save({ hardState, entries, mustSync: true }, done))
  log.info('forcing restart member', { 'commit-index': hardState.commit })
}
