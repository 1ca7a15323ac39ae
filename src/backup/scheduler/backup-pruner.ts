import type { MemberId } from '../../base/ids.js'
import { failureWithOwner } from '../../platform/fs/owner-hint.js'
import { BackupDecoder, IdentityError } from '../backup-decoder.js'
import { IncompleteListingError } from '../backup-target.js'
import { filesOfMember, isSameMember, type LogFilter, listBackups } from '../chains.js'
import { CorruptBackupError } from '../checksum.js'
import { type BackupFiles, parseBackupName, positionOf, type StoreName } from '../file-names.js'
import { hasExpired, reasonToKeep, removedMembersIn } from '../removed-members.js'
import { byAge, expiredFiles } from '../retention.js'
import type { BackupContext } from './backup-context.js'

/**
 * Failed deletions of one kind of file after which the newer files of that kind are left for the
 * next time. A location that denies every deletion collects any number of files.
 */
const FAILURES_MAX = 10
/** Allowance for the file system's overhead, and for the writes since a file was measured. */
const MARGIN_FACTOR = 1.05
const MARGIN_BYTES = 16 * 1024

/** What to do about a full location. */
export const FULL_LOCATION_ADVICE =
  'add space, lower --backup-retention, or set --backup-compression=gzip'

/** What to do about a location that denies deletions. */
export const DENIED_DELETION_ADVICE =
  'backups continue; allow deletions, or expire old files in another way, such as a lifecycle rule'

interface PrunerOptions extends BackupContext {
  readonly retention: number
}

/** A member's files at one time, as `listBackups` returns them. */
interface Inventory {
  readonly files: BackupFiles
  /** The files of all members and clusters in the location. */
  readonly all: BackupFiles
  readonly removedIds: readonly MemberId[]
  /** The chain that is being written. */
  readonly chain: string | undefined
  readonly nowMs: number
}

/** Deletes a member's backups: the expired ones, and others only in exchange for a new one. */
export class BackupPruner {
  readonly #options: PrunerOptions
  /**
   * The free space, in bytes, that would show that the last deletion of a backup within the
   * retention has returned space.
   */
  #awaitedBytes = Number.NEGATIVE_INFINITY
  /** The removed members whose expired backups must stay. */
  readonly #keptMembers = new Set<string>()

  constructor(options: PrunerOptions) {
    this.#options = options
  }

  /**
   * Deletes the backups beyond the retention, including those of removed members. A failed deletion
   * is only logged, and so is an incomplete listing, which cannot show that a file has expired.
   */
  async removeExpired(nowMs: number): Promise<void> {
    try {
      await this.#removeExpired(nowMs)
    } catch (error) {
      if (!(error instanceof IncompleteListingError)) throw error
      const { log, target } = this.#options
      const fields = { directory: target.displayName, error: error.message }
      log.warn('old backups cannot be deleted', fields)
    }
  }

  async #removeExpired(nowMs: number): Promise<void> {
    const { memberId: member, retention } = this.#options
    const { all, files, removedIds } = await this.#inventory(nowMs, () => false)
    const stores = files.stores.filter((store) => store.member === member)
    const oldest = byAge(stores, nowMs).at(-retention)
    let keptFrom = Number.POSITIVE_INFINITY
    for (const removed of removedMembersIn(all, removedIds)) {
      if (removed.member === member || this.#keptMembers.has(removed.member)) continue
      if (oldest !== undefined && hasExpired(removed, oldest, all))
        await this.#removeFilesOf(removed.member, nowMs)
      else keptFrom = Math.min(keptFrom, removed.comparedFrom)
    }
    // The entries after a retained snapshot cannot expire, and are most of the archive, so they
    // need not be listed.
    const keptStores = byAge(stores, nowMs).slice(-retention)
    const kept = keptStores.flatMap(({ name }) => positionOf(name, files) ?? [])
    const { files: candidates, chain } = await this.#inventory(
      nowMs,
      (log) =>
        log.member === member &&
        !kept.some((one) => one.chain === log.chain && one.index < log.last),
    )
    await this.#remove(expiredFiles(candidates, { member, retention, chain, nowMs, keptFrom }))
  }

  async #removeFilesOf(owner: string, nowMs: number): Promise<void> {
    const { log, memberId: member, signal, target } = this.#options
    const inventory = await this.#inventory(
      nowMs,
      (one) => one.member === owner || isSameMember(one.member, member),
    )
    const { all, removedIds } = inventory
    const removed = removedMembersIn(all, removedIds).find((one) => one.member === owner)
    if (removed === undefined) return
    const fields = { directory: target.displayName, files: `etcd-${removed.member}-*` }
    const reason = await reasonToKeep(removed, { ...inventory, member, signal, target })
    if (reason !== undefined) {
      this.#keptMembers.add(removed.member)
      const advice = 'move these files to another location, unless another cluster wrote them'
      log.warn('keeping the backups of a removed member', { ...fields, reason, advice })
      return
    }
    log.info('deleting the expired backups of a removed member', fields)
    const { stores, positions, logs, starts } = removed.files
    // The newest WAL archive files go last. They prove that the backups may be deleted, so an
    // interrupted deletion can be repeated.
    await this.#remove([...stores, ...positions, ...logs, ...starts].map(({ name }) => name))
  }

  /** Call this when the write that `freeSpace` was meant for has succeeded. */
  onWritten(): void {
    this.#awaitedBytes = Number.NEGATIVE_INFINITY
  }

  /**
   * Makes space in a full location for a write whose size `measure` returns. Keeps an intact
   * snapshot. Resolves to whether it deleted a snapshot, so that a retry is worthwhile.
   */
  async freeSpace(measure: () => Promise<number>): Promise<boolean> {
    const { memberId, retention, target, wallMs } = this.#options
    const inventory = await this.#inventory(wallMs(), ({ member }) => member === memberId)
    const stores = inventory.files.stores.filter(({ member }) => member === memberId)
    const own = byAge(stores, inventory.nowMs)
    const freeBytes = await target.freeBytes()
    const returnsSpace = freeBytes !== undefined && freeBytes >= this.#awaitedBytes
    if (own.length <= (returnsSpace ? 1 : retention)) return false
    const keptMin = await this.#countToIntact(own)
    if (keptMin === own.length) return false
    if (own.length > retention) {
      const removed = await this.#remove(this.#filesBeyond(Math.max(retention, keptMin), inventory))
      return own.some(({ name }) => removed.has(name))
    }
    const neededBytes = (await measure()) * MARGIN_FACTOR + MARGIN_BYTES
    return this.#giveUpOldest(inventory, own, { keptMin, neededBytes })
  }

  /** Deletes nothing unless the space will suffice, and stops if a deletion returns no space. */
  async #giveUpOldest(
    inventory: Inventory,
    own: readonly StoreName[],
    { keptMin, neededBytes }: { readonly keptMin: number; readonly neededBytes: number },
  ): Promise<boolean> {
    const { log, target } = this.#options
    let kept = own.length
    for (const { name } of own.slice(0, -keptMin)) {
      const freeBytes = await target.freeBytes()
      if (freeBytes === undefined || freeBytes >= neededBytes || freeBytes < this.#awaitedBytes)
        break
      const freedBytes = await target.bytesFreedBy([name])
      const spareBytes = await target.bytesFreedBy(this.#filesBeyond(keptMin, inventory))
      if (freedBytes === 0 || freeBytes + spareBytes < neededBytes) break
      if (!(await this.#remove(this.#filesBeyond(kept - 1, inventory))).has(name)) break
      kept -= 1
      // Other programs write to the disk too, so it is enough if half of the deleted size becomes
      // free.
      this.#awaitedBytes = freeBytes + freedBytes / 2
      log.warn('the backup location is full; removed the oldest backup', {
        directory: target.displayName,
        'backups-left': kept,
        advice: FULL_LOCATION_ADVICE,
      })
    }
    return kept < own.length
  }

  /** The number of newest snapshots that includes an intact one; all of them if none is intact. */
  async #countToIntact(own: readonly StoreName[]): Promise<number> {
    for (const [at, { name }] of own.slice(1).toReversed().entries())
      if (await this.#isIntact(name)) return at + 1
    return own.length
  }

  /** A member cannot check an encrypted file, and relies on having read it back when it was new. */
  async #isIntact(name: string): Promise<boolean> {
    const { lastSnapshot, signal, target } = this.#options
    if ((await lastSnapshot.stateOf(name, target, signal)) === 'replaced') return false
    try {
      for await (const _ of new BackupDecoder().content(target.read(name, signal), name));
      return true
    } catch (error) {
      if (error instanceof CorruptBackupError) return false
      if (error instanceof IdentityError) return true
      throw error
    }
  }

  async #inventory(nowMs: number, isWanted: LogFilter): Promise<Inventory> {
    const { archive, member, memberId, signal, target } = this.#options
    const { files: all } = await listBackups(target, signal, isWanted)
    const files = filesOfMember(all, memberId)
    return { files, all, removedIds: member.membership.removedIds(), chain: archive?.chain, nowMs }
  }

  #filesBeyond(retention: number, { files, chain, nowMs }: Inventory): readonly string[] {
    return expiredFiles(files, { member: this.#options.memberId, retention, chain, nowMs })
  }

  /** Returns the files that are gone. */
  async #remove(names: readonly string[]): Promise<ReadonlySet<string>> {
    const { log, signal, target } = this.#options
    const removed = new Set<string>()
    const failures = new Map<string | undefined, number>()
    let first: { readonly file: string; readonly error: string } | undefined
    for (const name of names) {
      signal.throwIfAborted()
      const kind = parseBackupName(name)?.kind
      const count = failures.get(kind) ?? 0
      if (count === FAILURES_MAX) continue
      try {
        await target.remove(name)
        removed.add(name)
      } catch (error) {
        failures.set(kind, count + 1)
        first ??= { file: name, error: failureWithOwner(error) }
      }
    }
    if (first !== undefined) {
      log.warn('failed to delete old backups', {
        directory: target.displayName,
        ...first,
        'files-left': names.length - removed.size,
        advice: DENIED_DELETION_ADVICE,
      })
    }
    return removed
  }
}
