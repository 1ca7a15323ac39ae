import { filesOfMember, isSameMember, type LogFilter, listBackups } from '../chains.js'
import { type BackupFiles, isEncryptedName, positionOf } from '../file-names.js'
import { mergeTimelines, rangesOf } from '../restorable-ranges.js'
import { lastRestoreMs } from '../restore-marker.js'
import { findTimelines } from '../timelines.js'
import type { BackupContext } from './backup-context.js'
import type { SavedSnapshot } from './snapshot-saver.js'

/**
 * What a restore would get from the newest snapshot and the WAL archive after it.
 *
 * - `complete`: everything that the member has written.
 * - `gap`: the member could not archive some entries.
 * - `files-lost`: archive files that it wrote are missing, or cannot be decrypted.
 * - `replaced`, `other-recipients`: nothing for certain; see `SnapshotState`.
 * - `none`: there is no snapshot.
 */
type Coverage = 'complete' | 'gap' | 'files-lost' | 'replaced' | 'other-recipients' | 'none'

/** The states in which a restore gets less than the member once saved. */
const PROBLEMS: Partial<Record<Coverage, string>> = {
  'files-lost': 'WAL archive files after the newest snapshot are missing or for other recipients',
  replaced: 'the newest snapshot file was changed after it was saved',
  'other-recipients': 'the newest snapshot is not known to be for the configured recipients',
}

/** Tracks what the backups of a member can restore, and how much a restore would lose. */
export class CoverageSurvey {
  readonly #context: BackupContext
  #coverage: Coverage = 'none'
  #newestMs = 0
  #restoredMs = 0
  /** The index of the newest snapshot at the last survey. Earlier entries need not be listed. */
  #newestIndex = Number.POSITIVE_INFINITY
  /** The chain of the WAL archive that was last seen to have a snapshot to be replayed onto. */
  #restorableChain: string | undefined
  /** The revision of the last snapshot that this process saved. */
  #savedRevision: number | undefined
  /** A restore has all writes before this time. */
  #recoveryPointMs = 0

  constructor(context: BackupContext) {
    this.#context = context
  }

  get coverage(): Coverage {
    return this.#coverage
  }

  /** The time of the newest snapshot; 0 if there is none. */
  get newestMs(): number {
    return this.#newestMs
  }

  /** When the backups were last restored or verified; 0 if never. */
  get restoredMs(): number {
    return this.#restoredMs
  }

  onSaved({ chain, revision, timeMs }: SavedSnapshot): void {
    this.#coverage = 'complete'
    this.#restorableChain = chain
    this.#newestMs = timeMs
    this.#savedRevision = revision
  }

  /** The period up to now whose writes a restore would lose, ms. */
  lossWindowMs(): number {
    const { archive, member, wallMs } = this.#context
    const nowMs = wallMs()
    if (!['complete', 'gap', 'files-lost'].includes(this.#coverage)) return nowMs
    let pointMs = Math.max(this.#recoveryPointMs, this.#newestMs)
    if (archive !== undefined && archive.chain === this.#restorableChain)
      pointMs = Math.max(pointMs, nowMs - archive.lagMs)
    else if (member.currentRevision === this.#savedRevision) pointMs = nowMs
    this.#recoveryPointMs = Math.min(pointMs, nowMs)
    return nowMs - this.#recoveryPointMs
  }

  /** Finds out what the backups of this member can restore. */
  async survey(nowMs: number): Promise<void> {
    const { archive, lastSnapshot, log, memberId, signal, target } = this.#context
    // Read before the listing, which may miss the files that are written meanwhile.
    const written = archive && { chain: archive.chain, index: archive.lastWritten }
    const listedAfter = this.#newestIndex
    const isWanted: LogFilter = (one) =>
      one.last > listedAfter && isSameMember(one.member, memberId)
    let isComplete = true
    const listed = await listBackups(target, signal, isWanted, () => {
      isComplete = false
    })
    this.#restoredMs = lastRestoreMs(listed.otherNames)
    if (!isComplete) {
      // The newest snapshot may be missing from the listing. Each poll would then save another.
      if (this.#coverage === 'complete' && written?.chain !== this.#restorableChain)
        this.#coverage = 'gap'
      return
    }
    const files = filesOfMember(listed.files, memberId)
    // A clock that was set back must neither stop backups nor trigger one at every poll.
    const newest = files.stores.findLast((one) => one.member === memberId && one.timeMs <= nowMs)
    const position = newest && positionOf(newest.name, files)
    this.#newestIndex = position?.index ?? Number.POSITIVE_INFINITY
    if (this.#newestIndex < listedAfter) return this.survey(nowMs)
    let coverage: Coverage = 'none'
    if (newest !== undefined) {
      const state = await lastSnapshot.stateOf(newest.name, target, signal)
      if (state !== 'usable') coverage = state
      else coverage = written ? this.#archiveCoverage(files, newest.name, written) : 'complete'
    }
    const problem = PROBLEMS[coverage]
    if (problem !== undefined && coverage !== this.#coverage)
      log.warn('a new backup is needed', { snapshot: newest?.name, reason: problem })
    const newestMs = newest?.timeMs ?? 0
    if (problem !== undefined || newestMs < this.#newestMs) {
      // The files that the recovery point relied on are gone.
      this.#recoveryPointMs = 0
      this.#savedRevision = undefined
    }
    this.#coverage = coverage
    this.#newestMs = newestMs
    this.#restorableChain = coverage === 'complete' ? written?.chain : undefined
    // Advances the recovery point also if nobody reads the metrics.
    this.lossWindowMs()
  }

  /** Whether a restore from the snapshot `store` reaches the last entry that was archived. */
  #archiveCoverage(
    files: BackupFiles,
    store: string,
    { chain, index }: { readonly chain: string; readonly index: number },
  ): Coverage {
    const { lastSnapshot, memberId: member } = this.#context
    const unusable = new Set([
      ...files.stores.filter(({ name }) => name !== store).map(({ name }) => name),
      ...files.logs
        .filter(({ name }) => isEncryptedName(name) && !lastSnapshot.isEncrypted)
        .map(({ name }) => name),
    ])
    const timeline = mergeTimelines(findTimelines(files, new Map(), { member, chain }), '')
    const [range] = rangesOf(timeline, unusable)
    if (range !== undefined && range.lastIndex >= index) return 'complete'
    return positionOf(store, files)?.chain === chain ? 'files-lost' : 'gap'
  }
}
