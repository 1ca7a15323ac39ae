import type { RequestId } from '../../base/ids.js'
import { exhaustive, invariant } from '../../base/invariant.js'
import { parseAttributes } from '../../core/membership/cluster-member.js'
import {
  compareVersions,
  detectInvalidDowngrade,
  parseVersion,
  shortVersion,
  type Version,
} from '../../core/membership/cluster-version.js'
import { applyV2Request } from '../../core/v2store/apply-request.js'
import { isKeyChange, openEntry, type V3Request } from '../../wire/raft-envelope.js'
import { ConfChange, ConfChangeV2, type Entry } from '../../wire/raftpb.js'
import type { V2Operation } from '../../wire/v2-request.js'
import type { MemberOptions } from '../member-options.js'
import type { LatencyRecorder } from '../observe/latency-recorder.js'
import type { PendingProposals } from '../raft/pending-proposals.js'
import type { Reactions } from '../reactions.js'
import type { AuthEvents } from './auth-events.js'
import {
  ConfChangeApplier,
  type ConfChangeApplierOptions,
  idFields,
} from './conf-change-applier.js'
import type { PlaintextPasswords } from './plaintext-passwords.js'
import { changesNothing, unknownEntryText } from './unknown-entries.js'
import { hasMoreToExpire } from './v2-expiry.js'

export interface EntryApplierOptions
  extends ConfChangeApplierOptions,
    Pick<MemberOptions, 'clock' | 'tracer'> {
  readonly proposals: Pick<PendingProposals, 'has' | 'ofPayload' | 'settle'>
  readonly plainPasswords: Pick<PlaintextPasswords, 'hashed' | 'isReady'>
  readonly authEvents: Pick<AuthEvents, 'applied'>
  readonly times: Pick<LatencyRecorder, 'applied' | 'appliedV2'>
  readonly reactions: Pick<
    Reactions,
    'onNewTerm' | 'onV3Applied' | 'onV3Slice' | 'onVersionLowered' | 'onFatal'
  >
}

/**
 * Applies committed entries in order. A restart replays the Raft log from the last snapshot, so an
 * entry's backend changes are skipped if the backend already has them. The v2 store, the membership
 * and the Raft configuration are always updated.
 */
export class EntryApplier {
  readonly #options: EntryApplierOptions
  readonly #confChanges: ConfChangeApplier
  /** The entry that is being applied in slices, and the time that its slices have taken. */
  #unfinished: Readonly<{ entry: Entry; request: V3Request; spentMs: number }> | undefined

  constructor(options: EntryApplierOptions) {
    this.#options = options
    this.#confChanges = new ConfChangeApplier(options)
  }

  /**
   * Whether the entry can be applied now. If not, `resume` is called once, in a later event-loop
   * iteration, when it is worth asking again.
   */
  isReady(entry: Entry, resume: () => void): boolean {
    const { clock, current, plainPasswords } = this.#options
    const { backend, v2 } = current.state
    if (hasMoreToExpire(v2, entry, clock)) {
      backend.rows.defer(resume)
      return false
    }
    return entry.index <= backend.consistentIndex || plainPasswords.isReady(entry, resume)
  }

  /**
   * Applies an entry, or the next slice of a large one. Returns false if slices remain: pass the
   * same entry again, unless a snapshot has replaced the state meanwhile.
   */
  apply(entry: Entry): boolean {
    const unfinished = this.#unfinished
    this.#unfinished = undefined
    if (unfinished?.entry === entry) this.#applyV3(unfinished.request, entry, unfinished.spentMs)
    else this.#start(entry)
    return this.#unfinished === undefined
  }

  #start(entry: Entry): void {
    const isNew = entry.index > this.#options.current.state.backend.consistentIndex
    switch (entry.type) {
      case 'EntryNormal':
        this.#applyNormal(entry, isNew)
        return
      case 'EntryConfChange': {
        const change = ConfChange.decode(entry.data)
        if (change.type === 'UNKNOWN') {
          this.#failOnUnknown(entry, 'unknown type of membership change')
          return
        }
        this.#advanceConsistentIndex(entry, isNew)
        this.#confChanges.apply(change, isNew)
        return
      }
      case 'EntryConfChangeV2':
        this.#advanceConsistentIndex(entry, isNew)
        this.#confChanges.applyJoint(ConfChangeV2.decode(entry.data), isNew)
        return
      case 'UNKNOWN':
        this.#failOnUnknown(entry, 'unknown entry type')
        return
      default:
        exhaustive(entry.type)
    }
  }

  /**
   * Advances the backend's consistent index to this entry. Call it only once the entry is known to
   * be supported: otherwise a later version would skip the entry as already applied.
   */
  #advanceConsistentIndex(entry: Entry, isNew: boolean): void {
    if (isNew) this.#options.current.state.backend.setConsistentIndex(entry.index, entry.term)
  }

  /** Skipping an entry that other members apply would make the replicas diverge silently. */
  #failOnUnknown(entry: Entry, kind: string): void {
    this.#options.reactions.onFatal(unknownEntryText(entry.index, kind))
  }

  #applyNormal(entry: Entry, isNew: boolean): void {
    // The backend has this change from before the restart.
    if (!isNew && isKeyChange(entry.data)) return
    // An entry that this member proposed need not be decoded again.
    const own = this.#options.proposals.ofPayload(entry.data)
    if (own?.v2 !== undefined) {
      this.#advanceConsistentIndex(entry, isNew)
      this.#applyV2(own.id, own.v2, isNew)
      return
    }
    const opened = own?.v3 ?? openEntry(entry.data)
    if (opened.kind === 'unknown' && !changesNothing(opened.field)) {
      this.#failOnUnknown(entry, `field ${opened.field ?? 'none'} of InternalRaftRequest`)
      return
    }
    // A v3 request may take several slices, and must not count as applied before the last. A login
    // takes one, and its token contains the consistent index.
    if (opened.kind !== 'v3' || opened.operation === 'authenticate')
      this.#advanceConsistentIndex(entry, isNew)
    switch (opened.kind) {
      case 'noop':
        this.#options.reactions.onNewTerm(entry)
        return
      case 'unknown':
        return
      case 'v2':
        this.#applyV2(opened.id, opened.request, isNew)
        return
      case 'v3':
        this.#applyOrReplayV3(opened, entry, isNew)
        return
      default:
        exhaustive(opened)
    }
  }

  #applyOrReplayV3(opened: V3Request, entry: Entry, isNew: boolean): void {
    const isVersion = opened.operation === 'clusterVersionSet'
    const { plainPasswords } = this.#options
    const { state } = this.#options.current
    const before = isVersion ? state.membership.version : undefined
    if (isNew) this.#applyV3(plainPasswords.hashed(opened, entry.index), entry, undefined)
    else state.machine.replay(opened)
    if (isVersion) this.#onClusterVersion(before, isNew)
  }

  /** `spentMs` is undefined for the first slice. */
  #applyV3(opened: V3Request, entry: Entry, spentMs: number | undefined): void {
    const { authEvents, clock, proposals, reactions, times, tracer } = this.#options
    const { state } = this.#options.current
    const startedMs = clock.monotonicMs()
    if (spentMs === undefined) tracer?.applying(opened.id)
    const revisionBefore = state.store.currentRevision
    const applied = state.machine.apply(opened, startedMs, proposals.has(opened.id))
    if (applied === undefined) {
      reactions.onV3Slice(opened)
      const totalMs = (spentMs ?? 0) + clock.monotonicMs() - startedMs
      this.#unfinished = { entry, request: opened, spentMs: totalMs }
      return
    }
    this.#advanceConsistentIndex(entry, entry.index > state.backend.consistentIndex)
    const created = state.store.currentRevision - revisionBefore
    invariant(created === 0 || created === 1, 'an entry creates at most one revision')
    const { outcome } = applied
    reactions.onV3Applied(opened, applied)
    // Must precede the response, because a client can use its new token at once.
    if (opened.operation.startsWith('auth')) authEvents.applied(opened, outcome)
    const nowMs = clock.monotonicMs()
    times.applied(opened, outcome, (spentMs ?? 0) + nowMs - startedMs)
    proposals.settle(opened.id, outcome, nowMs)
  }

  #applyV2(id: RequestId, operation: V2Operation, isNew: boolean): void {
    const { clock, log, proposals, times } = this.#options
    const { state } = this.#options.current
    const { v2, membership, membershipRows, store } = state
    const sinks = { tree: v2, rows: isNew ? membershipRows : undefined }
    const startedMs = clock.monotonicMs()
    const result = applyV2Request(v2, operation, clock.wallMs())
    if (result.kind === 'member-attributes') {
      const attributes = parseAttributes(result.attributes)
      const outcome =
        attributes === undefined
          ? 'unreadable'
          : membership.setAttributes(result.memberId, attributes, sinks)
      log.debug('updated member attributes', {
        'member-id': result.memberId.toString(16),
        name: attributes?.name,
        outcome,
      })
    } else if (result.kind === 'cluster-version') {
      const version = parseVersion(result.version)
      if (version !== undefined) {
        const before = membership.version
        membership.setVersion(version, sinks)
        this.#onClusterVersion(before, isNew)
      }
    }
    const outcome = { kind: 'applied', response: result, revision: store.currentRevision } as const
    proposals.settle(id, outcome)
    const isSuccess = !['error', 'failed', 'unknown-method'].includes(result.kind)
    times.appliedV2(operation.Method, isSuccess, startedMs)
  }

  #onClusterVersion(before: Version | undefined, isNew: boolean): void {
    const { log, reactions } = this.#options
    const { state } = this.#options.current
    const { version: cluster } = state.membership
    if (cluster === undefined) return
    const text = shortVersion(cluster)
    const fields = idFields(this.#options)
    if (before === undefined) {
      log.info('set initial cluster version', { ...fields, 'cluster-version': text })
    } else if (shortVersion(before) !== text) {
      log.info('updated cluster version', { ...fields, from: shortVersion(before), to: text })
    } else return
    log.info('enabled capabilities for version', { 'cluster-version': text })
    // Startup has checked the latest version; a replay may pass through a higher, older one.
    if (!isNew) return
    const problem = detectInvalidDowngrade({ cluster })
    if (problem !== undefined) reactions.onFatal(problem)
    else if (before !== undefined && compareVersions(cluster, before) < 0) {
      reactions.onVersionLowered(before, cluster)
    }
  }
}
