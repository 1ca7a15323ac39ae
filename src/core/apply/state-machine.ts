import type { ErrorCode } from '../../base/errors.js'
import { type LeaseId, leaseId } from '../../base/ids.js'
import { exhaustive, invariant } from '../../base/invariant.js'
import type { SlicedWork } from '../../base/scheduling/sliced-work.js'
import type { V3Request } from '../../wire/raft-envelope.js'
import type {
  AlarmRequest,
  CompactionRequest,
  DeleteRangeRequest,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  RangeRequest,
  TxnRequest,
} from '../../wire/rpc.js'
import { authorizeEntry } from '../auth/authorize.js'
import type { V3AuthState } from '../auth/v3-auth-state.js'
import { leaseRowKey } from '../lease/lease-row.js'
import type { Lessor } from '../lease/lessor.js'
import type { Membership } from '../membership/membership.js'
import type { MembershipSinks } from '../membership/sinks.js'
import type { MvccStore } from '../mvcc/mvcc-store.js'
import { evaluateRange } from '../mvcc/range/range-request.js'
import type { StoreEvents } from '../mvcc/store-event.js'
import { applyDeleteRange, applyPut, applyTxn, type WriteOutcome } from '../mvcc/txn/txn-request.js'
import type { Alarms } from './alarms.js'
import { type AuthRequest, applyAuthRequest } from './auth-request.js'
import { applyClusterRequest, isClusterRequest } from './cluster-request.js'
import type { ApplyOutcome } from './outcome.js'
import { LEASE_COST_BYTES, putCost, txnCost } from './request-cost.js'

/** Storage of leases: bucket `lease`. */
export interface LeaseRows {
  putLease(key: Uint8Array, value: Uint8Array): void
  deleteLease(key: Uint8Array): void
}

export interface StateMachineParts {
  readonly store: MvccStore
  readonly lessor: Lessor
  readonly alarms: Alarms
  readonly auth: V3AuthState
  readonly membership: Membership
  readonly leaseRows: LeaseRows
  readonly membershipSinks: MembershipSinks
  /** Whether lease checkpoints are persisted. They are always applied in memory. */
  readonly persistsCheckpoints: boolean
  /** Whether the backend quota allows this many more bytes. */
  readonly hasCapacityFor: (bytes: number) => boolean
  /** The index that a new simple token carries. */
  readonly tokenIndex: () => number
}

/** What one entry changed. */
export interface Applied {
  readonly outcome: ApplyOutcome
  /** The key changes, which all have the store's current revision. */
  readonly events: StoreEvents
  /** The request took the backend over its quota: the member raises the NOSPACE alarm. */
  readonly isOverQuota: boolean
}

const NO_EVENTS: StoreEvents = Object.freeze([])
const failedWith = (code: ErrorCode): Applied => ({
  outcome: { kind: 'failed', code },
  events: NO_EVENTS,
  isOverQuota: false,
})

/**
 * The replicated state machine: the same entries in the same order produce the same state and the
 * same responses on every member. `nowMs` is used only for the leader's lease deadlines.
 */
export class StateMachine {
  readonly #parts: StateMachineParts
  readonly #leaseExists = (lease: LeaseId): boolean => this.#parts.lessor.has(lease)
  /** The rest of the request that is being applied. */
  #unfinished: SlicedWork<Applied> | undefined = undefined

  constructor(parts: StateMachineParts) {
    this.#parts = parts
  }

  /**
   * Applies one v3 request. `isAwaited` is false if no client of this member waits for the
   * response, whose key-values are then not read. It affects neither the state nor any error.
   *
   * A large request is applied in slices. If more remain, the result is undefined: call it again
   * with the same request, before any other. Only the last slice changes the revision and the
   * backend.
   */
  apply(entry: V3Request, nowMs: number, isAwaited = true): Applied | undefined {
    const { store } = this.#parts
    const before = store.currentRevision
    const work = this.#unfinished ?? this.#execute(entry, nowMs, isAwaited)
    const applied = 'outcome' in work ? work : this.#runSlice(work)
    if (applied === undefined) return undefined
    const after = store.currentRevision
    invariant(
      after === (applied.events.length > 0 ? before + 1 : before),
      'an entry creates one revision if it changes keys, and none otherwise',
      () => `${entry.operation}: ${before} -> ${after} with ${applied.events.length} events`,
    )
    invariant(
      applied.outcome.kind !== 'applied' || applied.outcome.revision === after,
      'a response has the revision of the store after its entry',
    )
    invariant(
      applied.outcome.kind === 'applied' || applied.events.length === 0 || applied.isOverQuota,
      'a rejected request changes no key',
      () => `${entry.operation}: ${applied.events.length} events`,
    )
    return applied
  }

  #runSlice(work: SlicedWork<Applied>): Applied | undefined {
    const next = work.next()
    this.#unfinished = next.done === true ? undefined : work
    return next.done === true ? next.value : undefined
  }

  /**
   * After a restart, replays an entry that the backend has already applied. The in-memory
   * membership and the v2 tree start from the last snapshot, which lacks later cluster requests.
   */
  replay(entry: V3Request): void {
    const { membership, membershipSinks } = this.#parts
    if (isClusterRequest(entry)) {
      applyClusterRequest(membership, entry, { tree: membershipSinks.tree })
    }
  }

  #execute(entry: V3Request, nowMs: number, isAwaited: boolean): Applied | SlicedWork<Applied> {
    const { alarms } = this.#parts
    if (alarms.isActive('CORRUPT') && isRejectedWhenCorrupt(entry.operation)) {
      return failedWith('CORRUPT')
    }
    if (alarms.isActive('NOSPACE') && this.#needsSpace(entry)) return failedWith('NO_SPACE')
    const authError = authorizeEntry(this.#parts, entry)
    if (authError !== undefined) return failedWith(authError)
    const { store } = this.#parts
    switch (entry.operation) {
      case 'put': {
        const isOverQuota = !this.#parts.hasCapacityFor(putCost(entry.request))
        const written = applyPut(store, entry.request, this.#leaseExists, isAwaited)
        return withQuota(fromWrite(written), isOverQuota)
      }
      case 'deleteRange':
        return this.#deleteRange(entry.request, isAwaited)
      case 'txn':
        return this.#txn(entry.request, isAwaited)
      case 'range':
        return this.#range(entry.request, isAwaited)
      case 'compaction':
        return this.#compact(entry.request)
      case 'leaseGrant': {
        const isOverQuota = !this.#parts.hasCapacityFor(LEASE_COST_BYTES)
        return withQuota(this.#grant(entry.request, nowMs), isOverQuota)
      }
      case 'leaseRevoke':
        return this.#revoke(leaseId(entry.request.ID))
      case 'leaseCheckpoint':
        return this.#checkpoint(entry.request, nowMs)
      case 'alarm':
        return this.#alarm(entry.request)
      case 'clusterVersionSet':
      case 'clusterMemberAttrSet':
      case 'downgradeInfoSet': {
        const { membership, membershipSinks } = this.#parts
        const isDone = applyClusterRequest(membership, entry, membershipSinks)
        return isDone ? this.#done({}) : failedWith('INTERNAL')
      }
      default:
        return this.#applyAuth(entry)
    }
  }

  #needsSpace(entry: V3Request): boolean {
    switch (entry.operation) {
      case 'put':
      case 'leaseGrant':
        return true
      case 'txn':
        return txnCost(entry.request) > 0
      default:
        return false
    }
  }

  #done(response: object): Applied {
    const revision = this.#parts.store.currentRevision
    return {
      outcome: { kind: 'applied', response, revision },
      events: NO_EVENTS,
      isOverQuota: false,
    }
  }

  #applyAuth(entry: AuthRequest): Applied {
    const result = applyAuthRequest(this.#parts.auth, entry, this.#parts.tokenIndex)
    return typeof result === 'string' ? failedWith(result) : this.#done(result)
  }

  *#deleteRange(request: DeleteRangeRequest, isAwaited: boolean): SlicedWork<Applied> {
    return fromWrite(yield* applyDeleteRange(this.#parts.store, request, isAwaited))
  }

  *#txn(request: TxnRequest, isAwaited: boolean): SlicedWork<Applied> {
    const cost = txnCost(request)
    const isOverQuota = cost > 0 && !this.#parts.hasCapacityFor(cost)
    const written = yield* applyTxn(this.#parts.store, request, this.#leaseExists, isAwaited)
    return withQuota(fromWrite(written), isOverQuota)
  }

  #range(request: RangeRequest, isAwaited: boolean): Applied {
    const { store } = this.#parts
    store.counts.ranges++
    // Counting one key checks the revision, which is all that can fail.
    const evaluation = evaluateRange(request, (query) =>
      store.range(isAwaited ? query : { ...query, end: '', isCountOnly: true }),
    )
    return evaluation.kind === 'failed' ? failedWith(evaluation.code) : this.#done(evaluation.reply)
  }

  #compact(request: CompactionRequest): Applied {
    const code = this.#parts.store.compact(request.revision)
    return code === undefined ? this.#done({}) : failedWith(code)
  }

  #grant(request: LeaseGrantRequest, nowMs: number): Applied {
    const { lessor, leaseRows } = this.#parts
    const id = leaseId(request.ID)
    const granted = lessor.grant(id, request.TTL, nowMs)
    if (granted.kind === 'refused') return failedWith(granted.code)
    const row = lessor.rowOf(id)
    invariant(row !== undefined, 'a granted lease exists', () => String(id))
    leaseRows.putLease(leaseRowKey(id), row)
    return this.#done({ ID: id, TTL: granted.ttl })
  }

  /** Deletes the attached keys in order, in one revision. A lease without keys uses no revision. */
  *#revoke(id: LeaseId): SlicedWork<Applied> {
    const { lessor, store, leaseRows } = this.#parts
    if (!lessor.has(id)) return failedWith('LEASE_NOT_FOUND')
    const transaction = store.begin()
    for (const slots of lessor.slotChunksOf(id)) {
      if (transaction.changeCount > 0) yield
      transaction.deleteSlots(slots)
    }
    const { events } = transaction.end()
    lessor.revoke(id)
    leaseRows.deleteLease(leaseRowKey(id))
    return { ...this.#done({}), events }
  }

  #checkpoint(request: LeaseCheckpointRequest, nowMs: number): Applied {
    const { lessor, leaseRows } = this.#parts
    for (const { ID, remaining_TTL } of request.checkpoints) {
      const id = leaseId(ID)
      if (!lessor.checkpoint(id, remaining_TTL, nowMs)) continue
      const row = this.#parts.persistsCheckpoints ? lessor.rowOf(id) : undefined
      if (row !== undefined) leaseRows.putLease(leaseRowKey(id), row)
    }
    return this.#done({})
  }

  /** The response names only what this request asked for or changed. */
  #alarm(request: AlarmRequest): Applied {
    const { alarms } = this.#parts
    const { memberID: memberId, alarm: kind } = request
    const respond = (list: readonly { memberId: bigint; kind: string }[]): Applied =>
      this.#done({ alarms: list.map((alarm) => ({ memberID: alarm.memberId, alarm: alarm.kind })) })
    switch (request.action) {
      case 'GET':
        return respond(alarms.list(memberId, kind))
      case 'ACTIVATE':
        if (kind === 'NONE' || kind === 'UNKNOWN') return respond([])
        alarms.activate({ memberId, kind })
        return respond([{ memberId, kind }])
      case 'DEACTIVATE':
        if (kind === 'NONE' || kind === 'UNKNOWN') return respond([])
        return respond(alarms.deactivate({ memberId, kind }) ? [{ memberId, kind }] : [])
      case 'UNKNOWN':
        return respond([])
      default:
        return exhaustive(request.action)
    }
  }
}

function fromWrite<Response extends object>(written: WriteOutcome<Response>): Applied {
  if (written.kind === 'failed') return failedWith(written.code)
  const { revision, events } = written.result
  return {
    outcome: { kind: 'applied', response: written.response, deferred: written.deferred, revision },
    events,
    isOverQuota: false,
  }
}

/** As in etcd, a request that exceeds the quota is applied, but its response is an error. */
function withQuota(applied: Applied, isOverQuota: boolean): Applied {
  if (!isOverQuota || applied.outcome.kind === 'failed') return applied
  return { outcome: { kind: 'failed', code: 'NO_SPACE' }, events: applied.events, isOverQuota }
}

function isRejectedWhenCorrupt(operation: V3Request['operation']): boolean {
  switch (operation) {
    case 'put':
    case 'range':
    case 'deleteRange':
    case 'txn':
    case 'compaction':
    case 'leaseGrant':
    case 'leaseRevoke':
      return true
    default:
      return false
  }
}
