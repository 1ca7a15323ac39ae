import { bytesFromLatin1 } from '../../base/bytes/latin1.js'
import { type Revision, revision } from '../../base/ids.js'
import type { LargeKeyValue } from './large-key-value.js'
import type { Row, TombstoneRun } from './rows.js'
import { encodeKeyValue, readStoredKey, readStoredMetadata } from './stored-key-value.js'

/** One change of one key. All events of one revision belong together, in the order of `sub`. */
export interface StoreEvent {
  readonly type: 'PUT' | 'DELETE'
  /** As a latin1 string. */
  readonly key: string
  readonly modRevision: Revision
  /** Position among the changes of its revision, from 0. */
  readonly sub: number
  /** Whether this put created the key, so that its create revision equals its mod revision. */
  readonly isCreate: boolean
  /**
   * The encoded mvccpb.KeyValue for watchers. For a deletion it has only the key and mod revision.
   */
  readonly kv: Uint8Array
  /** The parts of `kv`, for a large put that was just applied. Reading `kv` then causes a copy. */
  readonly large?: LargeKeyValue
}

/** Size of `event.kv`. */
export const kvBytes = (event: StoreEvent): number => (event.large ?? event.kv).length

/** The events of one transaction: an array, or an iterable that creates them lazily. */
export interface StoreEvents extends Iterable<StoreEvent> {
  readonly length: number
  /** The same changes with each bulk deletion as one item. Absent if there is none. */
  readonly parts?: readonly (StoreEvent | TombstoneRun)[]
}

/**
 * A deletion as watchers see it; the row itself holds only the key. It is encoded on first use,
 * because most deletions have no watcher.
 */
class DeleteEvent implements StoreEvent {
  readonly type = 'DELETE'
  readonly key: string
  readonly modRevision: Revision
  readonly sub: number
  readonly isCreate = false
  #kv: Uint8Array | undefined = undefined

  constructor(key: string, at: Readonly<{ main: number; sub: number }>) {
    this.key = key
    this.modRevision = revision(at.main)
    this.sub = at.sub
  }

  get kv(): Uint8Array {
    const { key, modRevision } = this
    this.#kv ??= encodeKeyValue({ key: bytesFromLatin1(key), modRevision })
    return this.#kv
  }
}

/** The put of a large value. */
export class LargePutEvent implements StoreEvent {
  readonly type = 'PUT'
  readonly key: string
  readonly modRevision: Revision
  readonly sub: number
  readonly isCreate: boolean
  readonly large: LargeKeyValue

  constructor(change: Omit<StoreEvent, 'type' | 'kv'>, large: LargeKeyValue) {
    this.key = change.key
    this.modRevision = change.modRevision
    this.sub = change.sub
    this.isCreate = change.isCreate
    this.large = large
  }

  get kv(): Uint8Array {
    return this.large.bytes
  }
}

/** The event of a key that was deleted `at` this revision. */
export function deleteEvent(key: string, at: Readonly<{ main: number; sub: number }>): StoreEvent {
  return new DeleteEvent(key, at)
}

/** Reconstructs the event that created a row. */
export function eventOfRow(row: Row): StoreEvent {
  if (row.isTombstone) return deleteEvent(readStoredKey(row.value), row)
  const stored = readStoredMetadata(row.value)
  return {
    type: 'PUT',
    key: stored.key,
    modRevision: revision(row.main),
    sub: row.sub,
    isCreate: stored.createRevision === row.main,
    kv: row.value,
  }
}
