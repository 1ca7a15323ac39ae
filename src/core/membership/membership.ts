/**
 * The members of the cluster, those that were removed, and its version: changed by committed
 * entries only, and written to the v2 tree and the backend in the same step.
 */
import type { ErrorCode } from '../../base/errors.js'
import { compareGo } from '../../base/format/go-json.js'
import { type ClusterId, idToHex, type MemberId, NO_MEMBER } from '../../base/ids.js'
import { exhaustive, invariant } from '../../base/invariant.js'
import type { ConfChange } from '../../wire/raftpb.js'
import {
  type Attributes,
  type ClusterMember,
  type ConfChangeContext,
  compareIds,
  computeClusterId,
  computeMemberId,
  describeMember,
  parseConfChangeContext,
  parseMember,
  type RaftAttributes,
  sortMembers,
  withoutKey,
} from './cluster-member.js'
import { type DowngradeInfo, NO_DOWNGRADE, type Version } from './cluster-version.js'
import { putDowngrade, putMember, putRemoval, putVersion } from './membership-rows.js'
import {
  type StoredMembership,
  saveAttributes,
  saveNewMember,
  saveRaftAttributes,
  saveRemoval,
  saveVersion,
} from './membership-tree.js'
import type { MembershipRows, MembershipSinks } from './sinks.js'

/** Default of `--max-learners`: how many learners a cluster may have. */
const LEARNERS_MAX = 1

/** Raft reserves the two highest ids for its storage threads. */
const MEMBER_ID_MAX = 2n ** 64n - 3n

/** Why a membership change is rejected: etcd's message, and the code for gRPC clients. */
export const membershipErrors = {
  ID_REMOVED: { text: 'membership: ID removed', code: 'MEMBER_NOT_FOUND' },
  ID_EXISTS: { text: 'membership: ID exists', code: 'MEMBER_EXISTS' },
  ID_NOT_FOUND: { text: 'membership: ID not found', code: 'MEMBER_NOT_FOUND' },
  PEER_URL_EXISTS: { text: 'membership: peerURL exists', code: 'PEER_URL_EXISTS' },
  NOT_LEARNER: {
    text: 'membership: can only promote a learner member',
    code: 'MEMBER_NOT_LEARNER',
  },
  LAST_VOTER: {
    text: 'membership: cannot remove the last voter',
    code: 'NOT_ENOUGH_STARTED_MEMBERS',
  },
  TOO_MANY_LEARNERS: {
    text: 'membership: too many learner members in cluster',
    code: 'TOO_MANY_LEARNERS',
  },
} as const satisfies Record<string, { readonly text: string; readonly code: ErrorCode }>

type MembershipError = keyof typeof membershipErrors

/** A change that may be applied. */
type MembershipChange =
  | { readonly kind: 'add'; readonly member: ClusterMember }
  | { readonly kind: 'promote'; readonly id: MemberId }
  | { readonly kind: 'remove'; readonly id: MemberId }
  | { readonly kind: 'update'; readonly id: MemberId; readonly peerUrls: readonly string[] }

export type Verdict =
  | { readonly kind: 'valid'; readonly change: MembershipChange }
  | { readonly kind: 'refused'; readonly error: MembershipError }
  /** etcd members exit on such an entry, so it must not be proposed. */
  | { readonly kind: 'unreadable'; readonly reason: string }

type InitialMembership =
  | { readonly kind: 'membership'; readonly membership: Membership }
  | { readonly kind: 'refused'; readonly reason: string }

interface MembershipOptions {
  readonly clusterId: ClusterId
  readonly stored?: StoredMembership | undefined
  readonly downgrade?: DowngradeInfo | undefined
  /** The ids that have a row in the backend, which may name more members than there are. */
  readonly rowIds?: readonly MemberId[] | undefined
  /** The ids that the backend lists as removed. */
  readonly removedRowIds?: readonly MemberId[] | undefined
  /** Default LEARNERS_MAX. */
  readonly learnersMax?: number | undefined
}

const refused = (error: MembershipError): Verdict => ({ kind: 'refused', error })
const valid = (change: MembershipChange): Verdict => ({ kind: 'valid', change })
const unreadable = (reason: string): Verdict => ({ kind: 'unreadable', reason })

export class Membership {
  readonly clusterId: ClusterId
  readonly #learnersMax: number
  #members = new Map<MemberId, ClusterMember>()
  #removed = new Set<MemberId>()
  #version: Version | undefined
  #downgrade: DowngradeInfo
  #uncheckedRowIds: readonly MemberId[]
  /** Every id whose addition the backend had applied when it was opened. */
  #admittedIds: ReadonlySet<MemberId>

  constructor(options: MembershipOptions) {
    this.clusterId = options.clusterId
    this.#learnersMax = options.learnersMax ?? LEARNERS_MAX
    this.#downgrade = options.downgrade ?? NO_DOWNGRADE
    this.#uncheckedRowIds = options.rowIds ?? []
    this.#admittedIds = new Set([...this.#uncheckedRowIds, ...(options.removedRowIds ?? [])])
    if (options.stored !== undefined) this.restore(options.stored)
  }

  /** An independent copy, for a dry run of changes. */
  clone(): Membership {
    const copy = new Membership({
      clusterId: this.clusterId,
      stored: { members: this.members(), removed: this.removedIds(), version: this.#version },
      downgrade: this.#downgrade,
      learnersMax: this.#learnersMax,
    })
    copy.#admittedIds = this.#admittedIds
    return copy
  }

  /**
   * The membership of a new cluster from `--initial-cluster`, with derived member and cluster ids.
   */
  static fromInitialCluster(options: {
    readonly urlsByName: ReadonlyMap<string, readonly string[]>
    readonly token: string
    readonly learnersMax?: number | undefined
  }): InitialMembership {
    const members = new Map<MemberId, ClusterMember>()
    for (const [name, peerUrls] of options.urlsByName) {
      const id = computeMemberId({ peerUrls, token: options.token })
      const member = { id, peerUrls, isLearner: false, name, clientUrls: [] }
      if (members.has(id)) {
        const reason = `member exists with identical ID ${describeMember(member)}`
        return { kind: 'refused', reason }
      }
      if (id === 0n) return { kind: 'refused', reason: 'cannot use 0 as member id' }
      members.set(id, member)
    }
    const membership = new Membership({
      clusterId: computeClusterId([...members.keys()]),
      stored: { members: [...members.values()], removed: [], version: undefined },
      learnersMax: options.learnersMax,
    })
    return { kind: 'membership', membership }
  }

  /** The cluster's version; `undefined` until the first leader has set it. */
  get version(): Version | undefined {
    return this.#version
  }

  get downgrade(): DowngradeInfo {
    return this.#downgrade
  }

  get learnersMax(): number {
    return this.#learnersMax
  }

  /** All members, by id. */
  members(): readonly ClusterMember[] {
    return sortMembers(this.#members.values())
  }

  votingMembers(): readonly ClusterMember[] {
    return this.members().filter((member) => !member.isLearner)
  }

  learners(): readonly ClusterMember[] {
    return this.members().filter((member) => member.isLearner)
  }

  member(id: MemberId): ClusterMember | undefined {
    return this.#members.get(id)
  }

  /** The member named `name`; if there are several, the one with the lowest id. */
  memberByName(name: string): ClusterMember | undefined {
    return this.members().find((member) => member.name === name)
  }

  memberIds(): readonly MemberId[] {
    return this.members().map((member) => member.id)
  }

  votingMemberIds(): readonly MemberId[] {
    return this.votingMembers().map((member) => member.id)
  }

  /** Ids of removed members, ascending. They can never be reused. */
  removedIds(): readonly MemberId[] {
    return [...this.#removed].sort(compareIds)
  }

  isRemoved(id: MemberId): boolean {
    return this.#removed.has(id)
  }

  /** Every peer URL, sorted. */
  peerUrls(): readonly string[] {
    return this.members()
      .flatMap((member) => member.peerUrls)
      .sort(compareGo)
  }

  /** Every client URL, sorted: `/v2/machines`. */
  clientUrls(): readonly string[] {
    return this.members()
      .flatMap((member) => member.clientUrls)
      .sort(compareGo)
  }

  /** Voters and learners as raft's ConfState lists them, ascending. */
  confState(): { readonly voters: readonly MemberId[]; readonly learners: readonly MemberId[] } {
    return {
      voters: this.votingMemberIds(),
      learners: this.learners().map((member) => member.id),
    }
  }

  /** The cluster as etcd's error messages show it. */
  describe(): string {
    const members = this.members().map(describeMember).join(' ')
    const removed = this.removedIds().map(idToHex).join(' ')
    return `{ClusterID:${idToHex(this.clusterId)} Members:[${members}] RemovedMemberIDs:[${removed}]}`
  }

  /** Replaces the members, removed ids and version with those from a snapshot or backend. */
  restore(stored: StoredMembership): void {
    this.#members = new Map(stored.members.map((member) => [member.id, member]))
    this.#removed = new Set(stored.removed)
    this.#version = stored.version
    for (const id of this.#removed) {
      invariant(!this.#members.has(id), 'a removed member is not a member', () => idToHex(id))
    }
  }

  /**
   * Checks whether a committed ConfChange is still valid, and returns its effect without applying
   * it. `isReplayed`: the backend applied the entry before the member restarted.
   */
  validate(change: ConfChange, { isReplayed = false } = {}): Verdict {
    const id = change.nodeId
    if (this.#removed.has(id)) return refused('ID_REMOVED')
    switch (change.type) {
      case 'ConfChangeAddNode':
      case 'ConfChangeAddLearnerNode':
        return this.#validateAdd(change, isReplayed)
      case 'ConfChangeRemoveNode':
        return this.#members.has(id) ? valid({ kind: 'remove', id }) : refused('ID_NOT_FOUND')
      case 'ConfChangeUpdateNode':
        return this.#validateUpdate(change)
      case 'UNKNOWN':
        return unreadable('unknown ConfChange type')
      default:
        return exhaustive(change.type)
    }
  }

  #validateAdd(change: ConfChange, isReplayed: boolean): Verdict {
    const id = change.nodeId
    const context = parseConfChangeContext(new TextDecoder().decode(change.context))
    if (context === undefined) return unreadable('failed to unmarshal confChangeContext')
    const { member } = context
    if (member.id !== id) return unreadable('got different member ID')
    if (id === NO_MEMBER || id > MEMBER_ID_MAX) return unreadable('reserved member ID')
    const known = this.#members.get(id)
    if (context.isPromote) {
      if (known === undefined) return refused('ID_NOT_FOUND')
      return known.isLearner ? valid({ kind: 'promote', id }) : refused('NOT_LEARNER')
    }
    if (known !== undefined) return refused('ID_EXISTS')
    if (this.#isUsedByOther(id, member.peerUrls)) return refused('PEER_URL_EXISTS')
    const addsLearner = member.isLearner && change.type === 'ConfChangeAddLearnerNode'
    if (addsLearner && !this.#admitsLearner(context, isReplayed))
      return refused('TOO_MANY_LEARNERS')
    return valid({ kind: 'add', member })
  }

  /**
   * A replayed entry must have its original outcome. `--max-learners` may have changed since then,
   * and a member that dropped a learner would also drop its promotion and miscount the quorum. The
   * backend records whether an id was ever admitted, but not by which entry: a join retries a
   * rejected addition with the same id. So the limit in the entry applies on replay too.
   */
  #admitsLearner({ member, learnersMax }: ConfChangeContext, isReplayed: boolean): boolean {
    const isRecorded = isReplayed && this.#admittedIds.size > 0
    if (isRecorded && !this.#admittedIds.has(member.id)) return false
    if (isRecorded && learnersMax === undefined) return true
    return this.learners().length < (learnersMax ?? this.#learnersMax)
  }

  #validateUpdate(change: ConfChange): Verdict {
    const id = change.nodeId
    if (!this.#members.has(id)) return refused('ID_NOT_FOUND')
    const member = parseMember(new TextDecoder().decode(change.context))
    if (member === undefined) return unreadable('failed to unmarshal member')
    if (member.id !== id) return unreadable('got different member ID')
    if (this.#isUsedByOther(id, member.peerUrls)) return refused('PEER_URL_EXISTS')
    // Ignore `isLearner`: etcd always writes false here, and Raft does not act on it.
    return valid({ kind: 'update', id, peerUrls: member.peerUrls })
  }

  #isUsedByOther(id: MemberId, urls: readonly string[]): boolean {
    for (const member of this.#members.values()) {
      if (member.id !== id && member.peerUrls.some((url) => urls.includes(url))) return true
    }
    return false
  }

  /** Applies a change that `validate` returned for the current state. */
  apply(change: MembershipChange, sinks: MembershipSinks): void {
    switch (change.kind) {
      case 'add':
        invariant(!this.#removed.has(change.member.id), 'a removed member is never added again')
        this.#members.set(change.member.id, change.member)
        if (sinks.tree !== undefined) saveNewMember(sinks.tree, change.member)
        if (sinks.rows !== undefined) putMember(sinks.rows, change.member)
        return
      case 'promote':
        this.#setRaftAttributes(change.id, { isLearner: false }, sinks)
        return
      case 'update':
        this.#setRaftAttributes(change.id, { peerUrls: change.peerUrls }, sinks)
        return
      case 'remove':
        this.#members.delete(change.id)
        this.#removed.add(change.id)
        if (sinks.tree !== undefined) saveRemoval(sinks.tree, change.id)
        if (sinks.rows !== undefined) putRemoval(sinks.rows, change.id)
        return
      default:
        exhaustive(change)
    }
  }

  /** Also deletes the member's key: see `readMember` for how the v2 tree shows that. */
  #setRaftAttributes(
    id: MemberId,
    attributes: Partial<RaftAttributes>,
    sinks: MembershipSinks,
  ): void {
    const known = this.#members.get(id)
    invariant(known !== undefined, 'only a known member is changed')
    const member = { ...withoutKey(known), ...attributes }
    this.#members.set(id, member)
    if (sinks.tree !== undefined) saveRaftAttributes(sinks.tree, id, member)
    if (sinks.rows !== undefined) putMember(sinks.rows, member)
  }

  /**
   * Records a member's published attributes. A late update from a removed member changes nothing.
   */
  setAttributes(
    id: MemberId,
    attributes: Attributes,
    sinks: MembershipSinks,
  ): 'updated' | 'removed' | 'unknown' {
    const known = this.#members.get(id)
    if (known === undefined) return this.#removed.has(id) ? 'removed' : 'unknown'
    const { name, clientUrls, key } = attributes
    const member = { ...withoutKey(known), name, clientUrls, ...(key && { key }) }
    this.#members.set(id, member)
    if (sinks.tree !== undefined) saveAttributes(sinks.tree, id, member)
    if (sinks.rows !== undefined) {
      putMember(sinks.rows, member)
      this.#dropStrayRows(sinks.rows)
    }
    return 'updated'
  }

  /**
   * Backups restored by `etcdctl` 3.4 also list the members of the old cluster. etcd 3.6 reads its
   * members from these rows, so they must not reach it (etcd issue 20967). Every member publishes
   * its attributes at startup, after all entries that the rows already reflect.
   */
  #dropStrayRows(rows: MembershipRows): void {
    for (const id of this.#uncheckedRowIds) if (!this.#members.has(id)) putRemoval(rows, id)
    this.#uncheckedRowIds = []
  }

  /**
   * Sets the cluster version. `detectInvalidDowngrade` checks whether this server may run under it.
   */
  setVersion(version: Version, sinks: MembershipSinks): void {
    this.#version = version
    if (sinks.tree !== undefined) saveVersion(sinks.tree, version)
    if (sinks.rows !== undefined) putVersion(sinks.rows, version)
  }

  setDowngrade(info: DowngradeInfo, sinks: Pick<MembershipSinks, 'rows'>): void {
    this.#downgrade = info
    if (sinks.rows !== undefined) putDowngrade(sinks.rows, info)
  }
}
