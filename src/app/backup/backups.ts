import type { Metrics } from '../../api/ops/metrics.js'
import type { LogIndex, Revision } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { promised } from '../../member/compose/promised.js'
import { failureWithOwner } from '../../platform/folder-owner.js'
import type { Log } from '../../ports/log.js'
import type { Backend } from '../../store/backend/backend.js'
import type { StoreSnapshot } from '../../store/backend/snapshot-stream.js'
import type { WholeStore } from '../../store/backend/whole-store.js'
import { snapshotFileParts } from '../../store/snapshot/snapshot-file.js'
import type { Snapshot } from '../../wire/raftpb.js'
import type { BackupConfig } from '../config/server-config.js'
import {
  type BackupFiles,
  backupsAmong,
  parseBackupName,
  placeName,
  storeName,
} from './backup-names.js'
import type { BackupTarget } from './backup-target.js'
import { isSameMember } from './chain-starts.js'
import type { LogArchive } from './log-archive.js'
import { lastRestoreMs } from './restore-note.js'
import { firstNeeded, superfluous } from './retention.js'

/** Between two looks whether a backup is due, ms. */
const LOOK_MS = 60_000
/** How long a failed one is not tried again, ms: a large store on a full disk costs much. */
const AFTER_FAILURE_MS = 300_000

/** What backups need of a member. */
export interface SavedMember {
  readonly appliedIndex: LogIndex
  readonly currentRevision: Revision
  readonly backend: Pick<Backend, 'consistentIndex'> & {
    readonly whole: Pick<WholeStore, 'openSnapshot'>
  }
  /** Membership and v2 keys as of the entry that was applied last. */
  snapshot(): Snapshot
}

interface Surroundings {
  readonly member: SavedMember
  /** Whose files these are (`StoreName.member`): several members may share a folder. */
  readonly memberId: string
  readonly target: BackupTarget
  /** What keeps the log behind the backups; undefined when it is not kept. */
  readonly archive: LogArchive | undefined
  readonly log: Log
  readonly metrics: Metrics
  readonly wallMs: () => number
}

/** The place in the log of a store that is being saved. */
interface Place {
  readonly chain: string
  readonly revision: number
  readonly setMs: number
  readonly snapshot: Snapshot
}

/**
 * Saves the store of this member every so often, and keeps the newest files. The files themselves
 * say when the last backup was, so a restart neither skips one nor makes one too many.
 */
export class Backups {
  readonly #config: BackupConfig
  readonly #surroundings: Surroundings
  readonly #ending = new AbortController()
  #running: Promise<void> | undefined
  #newestMs = 0
  #restoredMs = 0
  #failedMs = Number.NEGATIVE_INFINITY

  constructor(config: BackupConfig, surroundings: Surroundings) {
    this.#config = config
    this.#surroundings = surroundings
    const { metrics } = surroundings
    metrics.onScrape(() => {
      metrics.set('etcd_server_backup_last_success_timestamp_seconds', this.#newestMs / 1000)
      metrics.set('etcd_server_backup_last_restore_timestamp_seconds', this.#restoredMs / 1000)
    })
  }

  /** How often `look` is to be called. */
  get lookMs(): number {
    return Math.min(this.#config.intervalMs, LOOK_MS)
  }

  /** Makes a backup if one is due and none is under way. */
  look(): Promise<void> {
    this.#running ??= this.#maybeSave().finally(() => {
      this.#running = undefined
    })
    return this.#running
  }

  /** Gives up one that is under way; its file is removed. */
  async stop(): Promise<void> {
    this.#ending.abort()
    await this.#running
  }

  async #maybeSave(): Promise<void> {
    const { archive, log, metrics, member, target, wallMs } = this.#surroundings
    const nowMs = wallMs()
    if (Math.abs(nowMs - this.#failedMs) < this.#pauseMs) return
    // A restart applies again what the store has: until then its place in the log is not known.
    const known = Math.max(member.backend.consistentIndex, archive?.last ?? 0)
    if (known > member.appliedIndex) return
    try {
      await archive?.begin()
      if (!(await this.#isDue(nowMs))) return
      this.#ending.signal.throwIfAborted()
      const { timeMs, ...saved } = await this.#save()
      this.#newestMs = timeMs
      metrics.add('etcd_server_backups_total', 1, { outcome: 'success' })
      log.info('saved a backup', saved)
      await this.#removeOld(timeMs)
    } catch (error) {
      if (this.#ending.signal.aborted) return
      this.#failedMs = nowMs
      metrics.add('etcd_server_backups_total', 1, { outcome: 'failure' })
      const fields = { directory: target.shown, error: failureWithOwner(error) }
      log.error('failed to save a backup', fields)
    }
  }

  get #pauseMs(): number {
    return Math.min(this.#config.intervalMs, AFTER_FAILURE_MS)
  }

  async #isDue(nowMs: number): Promise<boolean> {
    const { memberId } = this.#surroundings
    const files = await this.#files()
    const stores = files.stores.filter(({ member }) => member === memberId)
    // A clock that was set back must neither end the backups nor make one at each look.
    this.#newestMs = stores.findLast(({ timeMs }) => timeMs <= nowMs)?.timeMs ?? 0
    const ageMs = nowMs - this.#newestMs
    if (ageMs >= this.#config.intervalMs) return true
    const { archive } = this.#surroundings
    if (archive === undefined || ageMs < this.#pauseMs) return false
    // Log without a store that it goes on from is of no use.
    const isSaved = new Set(stores.map(({ timeMs }) => timeMs))
    const saved = files.places.filter(
      ({ member, timeMs }) => member === memberId && isSaved.has(timeMs),
    )
    return firstNeeded(archive.chain, saved, files.starts) === undefined
  }

  async #save(): Promise<{ readonly timeMs: number; readonly [field: string]: unknown }> {
    const { target, memberId, member, wallMs } = this.#surroundings
    const { signal } = this.#ending
    let place: Place | undefined
    let revision = 0
    let timeMs = 0
    const onCut = (): void => {
      // Not earlier: a restore to a time must not begin with what was written after it.
      timeMs = wallMs()
      revision = member.currentRevision
      place = this.#placeNow()
    }
    const store = await promised<StoreSnapshot>((done) =>
      member.backend.whole.openSnapshot(done, onCut, 'etcd'),
    )
    const name = storeName(memberId, timeMs)
    try {
      if (place !== undefined) await this.#savePlace(timeMs, store.index, place)
      const bytes = await target.write(name, () => store.body.next(), signal)
      const path = `${target.shown.replace(/\/$/, '')}/${name}`
      return { timeMs, path, revision, 'size-bytes': bytes }
    } finally {
      store.body.close()
    }
  }

  #placeNow(): Place | undefined {
    const { archive, member } = this.#surroundings
    if (archive === undefined) return undefined
    const { appliedIndex, currentRevision: revision } = member
    const chain = archive.chainBehind(appliedIndex)
    return { chain, revision, setMs: archive.setMs, snapshot: member.snapshot() }
  }

  /** In front of the store: once that is there, everything is. */
  async #savePlace(timeMs: number, index: LogIndex, place: Place): Promise<void> {
    const { chain, revision, setMs, snapshot } = place
    invariant(snapshot.metadata.index === index, 'a store and its place are of one entry')
    const { archive, memberId: member, target } = this.#surroundings
    await archive?.begin()
    const name = placeName({ member, timeMs, chain, index, revision, setMs })
    const parts = [...snapshotFileParts(snapshot)]
    await target.write(name, async () => parts.shift(), this.#ending.signal)
    await archive?.noteStore({ chain, index })
  }

  /** The files of this member, and of other copies of its data directory. */
  async #files(): Promise<BackupFiles> {
    const { target, memberId } = this.#surroundings
    const names = await target.list(this.#ending.signal)
    this.#restoredMs = lastRestoreMs(names)
    const isOfMember = (name: string): boolean => {
      const member = parseBackupName(name)?.member
      return member !== undefined && isSameMember(member, memberId)
    }
    return backupsAmong(names.filter(isOfMember))
  }

  async #removeOld(nowMs: number): Promise<void> {
    const { archive, memberId: member, target } = this.#surroundings
    const names = superfluous(await this.#files(), {
      member,
      retention: this.#config.retention,
      chain: archive?.chain,
      nowMs,
    })
    for (const name of names) await target.remove(name)
  }
}
