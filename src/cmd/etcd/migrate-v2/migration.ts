import { fromText } from '../../../base/bytes/byte-string.js'
import { failureText } from '../../../base/failure-text.js'
import { BulkWriter } from '../../../key-restore/bulk-writer.js'
import { kindOfRejection } from '../../../key-restore/key-store.js'
import { sleep } from '../../../platform/timers.js'
import { bytesOf, type Change, changesTowards } from './changes.js'
import type { Journal } from './journal.js'
import type { MigrateOptions } from './options.js'
import { Progress, type ProgressStream } from './progress.js'
import type { V2Snapshot, V2Source } from './v2-source.js'
import { type Flattened, flattenTree } from './v2-tree.js'
import type { V3Target } from './v3-target.js'

/** What one pass did. */
export interface Pass {
  readonly written: number
  readonly deleted: number
  readonly emptyDirectories: number
  /** Keys that differ from the source, because the v2 API does not return invalid UTF-8. */
  readonly altered: readonly string[]
  /** False if the source did not list its hidden keys. */
  readonly hasHiddenKeys: boolean
  /** Number of keys in the source. */
  readonly keys: number
  /** The source index that the target now matches. */
  readonly index: number
}

export interface MigrationParts {
  readonly options: MigrateOptions
  readonly source: V2Source
  readonly target: V3Target
  readonly journal: Journal
  readonly progress: ProgressStream
}

/** Limit on passes, because a source under continuous writes never converges. */
export const PASSES_MAX = 10
/** Minimum and maximum interval between reads of the tree with --follow. */
const FOLLOW_INTERVAL_MS_MIN = 1000
const FOLLOW_INTERVAL_MS_MAX = 30_000
/** With --follow, the tree is read again this long before the next key expires. */
const EXPIRY_AHEAD_MS = 3000

/** The gRPC status for an expired lease. Nothing else in these transactions can cause it. */
const NOT_FOUND = 5
const LEASE_ATTEMPTS_MAX = 5
/** A conditional delete is a nested transaction, which needs one of etcd's 128 operations. */
const CHANGES_PER_TXN_MAX = 127

/**
 * The prefix to strip from each key. Throws if the prefix is a key, which would be left unnamed.
 */
function cutOf({ options }: Pick<MigrationParts, 'options'>, root: V2Snapshot): string {
  const { prefix, strip } = options
  if (!strip || prefix === '/') return ''
  if (root.root.dir !== true) throw new Error(`--strip needs a directory, and ${prefix} is a key`)
  return prefix
}

/**
 * Copies the source to the target in passes. A pass reads the whole tree, compares it with what was
 * copied, and writes the difference in transactions. So after each pass the target matches the
 * source at that pass's index, regardless of earlier interruptions.
 */
export class Migration {
  readonly #parts: MigrationParts
  /** Leases by expiry second, so that keys that expire together share one. */
  readonly #leases = new Map<number, Awaited<ReturnType<V3Target['grant']>>>()
  #nextDeadlineMs = Number.POSITIVE_INFINITY

  constructor(parts: MigrationParts) {
    this.#parts = parts
  }

  /** Runs passes until one finds no changes, at most PASSES_MAX, and returns the totals. */
  async run(): Promise<Pass & { readonly isCaughtUp: boolean }> {
    let written = 0
    let deleted = 0
    for (let count = 1; ; count += 1) {
      const pass = await this.pass()
      written += pass.written
      deleted += pass.deleted
      const isCaughtUp = pass.written + pass.deleted === 0
      if (isCaughtUp || count === PASSES_MAX) return { ...pass, written, deleted, isCaughtUp }
    }
  }

  /**
   * Runs a pass after each change until `signal` is aborted. Calls `onPass` for passes that wrote.
   */
  async follow(from: Pass, signal: AbortSignal, onPass: (pass: Pass) => void): Promise<void> {
    let { index } = from
    while (!signal.aborted) {
      const toExpiry = this.#nextDeadlineMs - EXPIRY_AHEAD_MS - Date.now()
      const within = Math.min(FOLLOW_INTERVAL_MS_MAX, Math.max(FOLLOW_INTERVAL_MS_MIN, toExpiry))
      const since = Date.now()
      await this.#parts.source.changed(index, within, signal)
      const rest = FOLLOW_INTERVAL_MS_MIN - (Date.now() - since)
      if (rest > 0 && !signal.aborted) await sleep(rest)
      if (signal.aborted) return
      const pass = await this.pass()
      index = pass.index
      if (pass.written + pass.deleted > 0) onPass(pass)
    }
  }

  async pass(): Promise<Pass> {
    const { source, journal, progress } = this.#parts
    const snapshot = await source.read()
    for (const second of this.#leases.keys()) {
      if (second * 1000 < snapshot.readAtMs) this.#leases.delete(second)
    }
    const { items, emptyDirectories, altered } = flattened(this.#parts, snapshot)
    const { hasHiddenKeys } = snapshot
    const { prefix } = this.#parts.options
    const cut = cutOf(this.#parts, snapshot)
    const isUnlisted = (key: string): boolean =>
      !hasHiddenKeys && (cut + key).slice(prefix === '/' ? 0 : prefix.length).includes('/_')
    // An earlier pass may have copied a hidden key from a member that lists them.
    const changes = changesTowards(items, journal.copied).filter(
      (change) => change.kind === 'put' || !isUnlisted(change.key),
    )
    const shown = new Progress(progress, changes.length)
    const keyed = changes.map((change) => ({
      key: fromText(change.kind === 'put' ? change.item.key : change.key),
      change,
    }))
    await new BulkWriter<(typeof keyed)[number]>(
      {
        concurrency: 1,
        commit: (batch) => this.#write(batch.map(({ change }) => change)),
        bytesOf: ({ change }) => bytesOf(change),
        kindOf: (error) => kindOfRejection(failureText(error)),
        sleep,
      },
      { countMax: CHANGES_PER_TXN_MAX, onWritten: ({ length }) => shown.advance(length) },
    ).write([keyed])
    shown.end()
    this.#nextDeadlineMs = Number.POSITIVE_INFINITY
    for (const { deadlineMs } of items.values()) {
      if (deadlineMs !== undefined && deadlineMs < this.#nextDeadlineMs) {
        this.#nextDeadlineMs = deadlineMs
      }
    }
    const deleted = changes.filter(({ kind }) => kind === 'delete').length
    return {
      written: changes.length - deleted,
      deleted,
      emptyDirectories: emptyDirectories.length,
      altered,
      hasHiddenKeys,
      keys: items.size,
      index: snapshot.index,
    }
  }

  /** If a lease expires between its grant and its use, retries with a new one. */
  async #write(batch: readonly Change[]): Promise<number> {
    const { target, journal } = this.#parts
    journal.begin(batch)
    for (let attempt = 1; ; attempt += 1) {
      const leases = new Map<string, Awaited<ReturnType<V3Target['grant']>>>()
      for (const change of batch) {
        if (change.kind === 'delete' || change.item.deadlineMs === undefined) continue
        leases.set(change.item.key, await this.#leaseUntil(change.item.deadlineMs))
      }
      try {
        const revision = await target.write(batch, (key) => leases.get(key))
        journal.done(batch, revision)
        return revision
      } catch (thrown) {
        const isLeaseGone = (thrown as { status?: unknown }).status === NOT_FOUND
        if (!isLeaseGone || attempt === LEASE_ATTEMPTS_MAX) throw thrown
        this.#leases.clear()
      }
    }
  }

  async #leaseUntil(deadlineMs: number) {
    const second = Math.ceil(deadlineMs / 1000)
    const known = this.#leases.get(second)
    if (known !== undefined) return known
    const seconds = Math.round((deadlineMs - Date.now()) / 1000)
    const lease = await this.#parts.target.grant(Math.max(1, seconds))
    this.#leases.set(second, lease)
    return lease
  }
}

/** The keys of a snapshot under their v3 names. */
export function flattened(parts: Pick<MigrationParts, 'options'>, snapshot: V2Snapshot): Flattened {
  const { root, readAtMs } = snapshot
  return flattenTree(root, { readAtMs, cut: cutOf(parts, snapshot) })
}
