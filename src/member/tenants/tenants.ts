import { errors } from '../../base/errors.js'
import { invariant } from '../../base/invariant.js'
import type { Caller } from '../../core/auth/authorize.js'
import type { Tenant, TenantLimit } from '../../core/auth/tenant-role.js'
import type { MvccStore } from '../../core/mvcc/mvcc-store.js'
import { kvBytes, type StoreEvents } from '../../core/mvcc/store-event.js'
import type { CallOrigin } from '../../ports/rpc.js'
import { type Operation, openOperation } from '../../wire/raft-envelope.js'
import type { PutRequest } from '../../wire/rpc.js'
import type { ProposalAdmission, ProposalDone } from '../admission/proposal-admission.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import { type Demand, type Demands, reserve } from './demand.js'
import { HistoryReservations } from './history-reservations.js'
import { type TenantAccount, TenantAccounts, type TenantUsage } from './tenant-accounts.js'
import {
  type Branch,
  branchOf,
  netEffectOf,
  putSizesOf,
  type TenantKeys,
  writesOf,
} from './tenant-demands.js'
import { tenantEvents } from './tenant-events.js'
import { TenantReservations } from './tenant-reservations.js'

/**
 * Rows per event-loop iteration in the initial count of a tenant's usage; takes a few milliseconds.
 */
const COUNTED_ROWS_MAX = 20_000

const LIMIT_WORDS: Readonly<Record<TenantLimit, string>> = {
  maxBytes: 'bytes',
  maxKeys: 'keys',
  maxWatches: 'watches at a member',
  writesPerSecond: 'writes per second',
  maxHistoryBytes:
    'bytes of history; a compaction frees the space (etcdctl compaction, or ' +
    '--auto-compaction-retention), and deleting keys does not',
}

/** A tenant's limits and its usage on this member. */
export interface TenantMetrics {
  readonly tenant: Tenant
  readonly bytes: number
  readonly historyBytes: number
  readonly keys: number
  readonly watches: number
  readonly refusals: number
  readonly lastRefusals: TenantAccount['usage']['lastRefusals']
}

interface Exceeded {
  readonly account: TenantAccount
  readonly limit: TenantLimit
}

export interface TenantsOptions extends Pick<MemberOptions, 'clock' | 'scheduler'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly admission: Pick<ProposalAdmission, 'propose'>
}

/**
 * Enforces tenant limits before a request is proposed. They cannot be enforced later, because every
 * member, including one that runs etcd, must apply an entry in the same way. Usage is counted from
 * the applied entries.
 */
export class Tenants {
  readonly #options: TenantsOptions
  readonly #accounts: TenantAccounts
  readonly #keys: TenantKeys
  readonly #reservations: TenantReservations
  readonly #history: HistoryReservations
  readonly #store: MvccStore
  #isRetired = false

  /** Takes over the usage and the reservations of `before`. */
  constructor(options: TenantsOptions, tenants: readonly Tenant[], before?: Tenants) {
    this.#options = options
    this.#accounts = new TenantAccounts(tenants, before === undefined ? [] : before.#accounts.all)
    this.#store = options.current.state.store
    this.#keys = { accounts: this.#accounts, liveBytes: this.#store.liveBytes }
    // Installing a snapshot replaces the MVCC store, whose keys must be counted again.
    const isSameStore = before !== undefined && before.#keys.liveBytes === this.#keys.liveBytes
    for (const { usage, start } of this.#accounts.all) {
      usage.watches = 0
      if (isSameStore) continue
      usage.bytes = 0
      usage.historyBytes = 0
      usage.countedTo = start
    }
    this.#reservations =
      before === undefined ? new TenantReservations(this.#keys) : before.#reservations
    this.#reservations.rebase(this.#keys)
    this.#history = before === undefined ? new HistoryReservations() : before.#history
    this.#store.onHistoryFreed((key, bytes) => this.#historyFreed(key, bytes))
    if (this.#next() !== undefined) options.scheduler.soon(() => this.#countSome())
  }

  get figures(): readonly TenantMetrics[] {
    return this.#accounts.all.map((account) => {
      const { tenant, usage } = account
      const { bytes, historyBytes, watches, refusals, lastRefusals } = usage
      return {
        tenant,
        bytes,
        historyBytes,
        keys: this.#keysOf(account),
        watches,
        refusals,
        lastRefusals,
      }
    })
  }

  /** Stops counting usage: this set of tenants is no longer in force. */
  retire(): void {
    this.#isRetired = true
    this.#store.onHistoryFreed(undefined)
  }

  /** Proposes the operation if it keeps every tenant within its limits. */
  propose(
    operation: Operation,
    encoded: Uint8Array,
    done: ProposalDone,
    caller: Caller,
    origin?: CallOrigin,
    put?: PutRequest,
  ): void {
    const { admission } = this.#options
    const isWrite = operation === 'put' || operation === 'txn' || operation === 'deleteRange'
    const request = isWrite ? branchOf(openOperation(operation, encoded)) : undefined
    const writes = request && writesOf(request, this.#accounts)
    if (request === undefined || writes === undefined || writes.size === 0) {
      admission.propose(operation, encoded, done, caller, origin, put)
      return
    }
    const release = this.#exceededBy(writes) ?? this.#reserveSpace(request)
    if (typeof release !== 'function') {
      done({
        kind: 'failed',
        code: 'TENANT_LIMIT',
        message: refusal(release.account, release.limit, this.#options.clock.wallMs()),
      })
      return
    }
    reserve(writes, 1)
    const settled: ProposalDone = (outcome) => {
      reserve(writes, -1)
      release()
      done(outcome)
    }
    admission.propose(operation, encoded, settled, caller, origin, put)
  }

  /**
   * Accounts for the key changes of one entry, from sub revision `fromSub` on. Called before its
   * proposal completes.
   */
  changed(operation: Operation, events: StoreEvents, fromSub = 0): void {
    const { clock } = this.#options
    const { state } = this.#options.current
    const nowMs = clock.monotonicMs()
    for (const event of tenantEvents(events, this.#accounts, fromSub)) {
      let account = this.#accounts.of(event.key)
      if (account === undefined) continue
      this.#reservations.changed(event.key)
      const isPut = event.type === 'PUT'
      const replaced = state.store.liveBytes.before(event)
      const grown = (isPut ? kvBytes(event) : 0) - replaced
      for (; account !== undefined; account = account.parent) {
        const { usage } = account
        if (isCounted(usage, event.key)) {
          usage.bytes += grown
          usage.historyBytes += replaced
        }
        invariant(usage.bytes >= 0, 'the byte count of a tenant is not negative', () => event.key)
        // All deletions of one request count as one write; those of a lease revoke do not count.
        const isWrite =
          isPut || (operation !== 'leaseRevoke' && usage.deletedAt !== event.modRevision)
        if (!isPut) usage.deletedAt = event.modRevision
        if (isWrite) usage.writes = writesAt(account, nowMs) + 1
      }
    }
  }

  /** Why another watch on this range must be rejected; undefined if it is allowed. */
  refusalOfWatch(key: string, end: string): string | undefined {
    for (let at = this.#accounts.ofRange(key, end); at !== undefined; at = at.parent) {
      const { maxWatches = Number.POSITIVE_INFINITY } = at.tenant.limits
      if (at.usage.watches < maxWatches) continue
      const message = refusal(at, 'maxWatches', this.#options.clock.wallMs())
      return `rpc error: code = ResourceExhausted desc = ${message}`
    }
    return undefined
  }

  /** Counts a watch that was created (1) or closed (-1). */
  countWatch(key: string, end: string, by: 1 | -1): void {
    for (let at = this.#accounts.ofRange(key, end); at !== undefined; at = at.parent) {
      at.usage.watches += by
      invariant(at.usage.watches >= 0, 'a watch ends once', () => at?.tenant.name ?? '')
    }
  }

  /** Returns the function that releases the reservation, or the limit that prevents it. */
  #reserveSpace(request: Branch): (() => void) | Exceeded {
    const sizes = putSizesOf(request, this.#keys)
    const release = this.#historyExceededBy(sizes) ?? this.#reserveLive(request, sizes)
    if (typeof release !== 'function') return release
    const releaseHistory = this.#history.reserve(sizes, this.#keys)
    return () => {
      release()
      releaseHistory()
    }
  }

  /**
   * A full history blocks every put, because a new key becomes history when it is deleted. The
   * request's own size is ignored, so that any put succeeds after a compaction.
   */
  #historyExceededBy(sizes: ReadonlyMap<string, number>): Exceeded | undefined {
    for (const key of sizes.keys()) {
      for (let at = this.#accounts.of(key); at !== undefined; at = at.parent) {
        const { maxHistoryBytes = Number.POSITIVE_INFINITY } = at.tenant.limits
        const { historyBytes, inFlight } = at.usage
        if (historyBytes + inFlight.historyBytes >= maxHistoryBytes)
          return { account: at, limit: 'maxHistoryBytes' }
      }
    }
    return undefined
  }

  #historyFreed(key: string, bytes: number): void {
    for (let at = this.#accounts.of(key); at !== undefined; at = at.parent) {
      if (isCounted(at.usage, key)) at.usage.historyBytes -= bytes
      invariant(at.usage.historyBytes >= 0, 'the history of a tenant is not negative', () => key)
    }
  }

  #reserveLive(request: Branch, sizes: ReadonlyMap<string, number>): (() => void) | Exceeded {
    const reservations = this.#reservations
    const exceeded = this.#exceededBy(reservations.growthOf(sizes))
    if (exceeded === undefined) return reservations.reservePuts(sizes)
    const effect = netEffectOf(request, this.#keys, (key) => reservations.mayCredit(key))
    return this.#exceededBy(effect.demands) ?? reservations.reserveNet(effect)
  }

  #exceededBy(demands: Demands): Exceeded | undefined {
    for (const [usage, demand] of demands) {
      const account = this.#accounts.ofUsage(usage)
      const limit = this.#exceeded(account, demand)
      if (limit !== undefined) return { account, limit }
    }
    return undefined
  }

  /**
   * The limit that a demand would exceed. The size limits never block a request that adds nothing.
   */
  #exceeded(account: TenantAccount, { bytes, keys, writes }: Demand): TenantLimit | undefined {
    const { maxBytes, maxKeys, writesPerSecond } = account.tenant.limits
    const { usage } = account
    const { inFlight } = usage
    if (maxBytes !== undefined && bytes > 0 && usage.bytes + inFlight.bytes + bytes > maxBytes)
      return 'maxBytes'
    const isMoreKeys = maxKeys !== undefined && keys > 0
    if (isMoreKeys && this.#keysOf(account) + inFlight.keys + keys > maxKeys) return 'maxKeys'
    if (writesPerSecond === undefined || writes === 0) return undefined
    const level = writesAt(account, this.#options.clock.monotonicMs()) + inFlight.writes
    return level >= writesPerSecond ? 'writesPerSecond' : undefined
  }

  #keysOf({ start, end }: TenantAccount): number {
    return this.#options.current.state.store.countNow(start, end)
  }

  #next(): TenantAccount | undefined {
    return this.#accounts.all.find(({ usage }) => usage.countedTo !== undefined)
  }

  /**
   * Counts the keys that existed before the tenant was defined or the member started, in chunks.
   */
  #countSome(): void {
    const account = this.#isRetired ? undefined : this.#next()
    if (account?.usage.countedTo === undefined) return
    const { usage, end } = account
    const { liveBytes } = this.#options.current.state.store
    const counted = liveBytes.within(account.usage.countedTo, end, COUNTED_ROWS_MAX)
    usage.bytes += counted.bytes
    usage.historyBytes += counted.historyBytes
    usage.countedTo = counted.next
    this.#options.scheduler.soon(() => this.#countSome())
  }
}

/** Whether the initial count has passed the key. */
const isCounted = ({ countedTo }: TenantUsage, key: string): boolean =>
  countedTo === undefined || key < countedTo

/** Updates and returns the level of the leaky bucket, which drains at `writesPerSecond`. */
function writesAt({ tenant, usage }: TenantAccount, nowMs: number): number {
  const { writesPerSecond } = tenant.limits
  if (writesPerSecond === undefined) return 0
  const drained = ((nowMs - usage.writesAtMs) / 1000) * writesPerSecond
  usage.writes = Math.max(usage.writes - drained, 0)
  usage.writesAtMs = nowMs
  return usage.writes
}

/**
 * Counts a rejection and returns its message: etcd's quota error, with the tenant and the limit.
 */
function refusal({ tenant, usage }: TenantAccount, limit: TenantLimit, wallMs: number): string {
  usage.refusals++
  usage.lastRefusals.set(limit, { value: tenant.limits[limit], wallMs })
  const { message } = errors.TENANT_LIMIT
  const [name, most, what] = [tenant.name, tenant.limits[limit], LIMIT_WORDS[limit]]
  const words = `tenant ${name} has reached its limit of ${most} ${what}`
  return message.replace('the tenant has reached its limit', words)
}
