import type { LogIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { FrozenStore } from '../../core/v2store/frozen-store.js'
import type { CapturedSnapshot } from '../../member/snapshot/snapshotter.js'
import type { DatabaseFile } from '../../ports/key-value-engine.js'
import { promised } from '../../store/backend/promised.js'
import { type LargeSnapshot, snapshotFileParts } from '../../store/snapshot/snapshot-file.js'
import type { NextChunk } from '../backup-target.js'
import { isOutOfSpace } from '../disk-reserve.js'
import { positionName, storeName } from '../file-names.js'
import type { BackupContext } from './backup-context.js'

/** The Raft log position of a backend snapshot that is being saved. */
interface LogPosition {
  readonly chain: string
  readonly revision: number
  readonly setMs: number
  readonly snapshot: CapturedSnapshot
}

/** A snapshot that is in the backup location. */
export interface SavedSnapshot {
  readonly timeMs: number
  readonly path: string
  readonly revision: number
  readonly bytes: number
  /** The chain of the WAL archive that continues it; undefined without an archive. */
  readonly chain: string | undefined
}

/** Writes the snapshots of a member to its backup location. */
export class SnapshotSaver {
  readonly #context: BackupContext

  constructor(context: BackupContext) {
    this.#context = context
  }

  /** Saves a snapshot, after its position file if there is a WAL archive. */
  async save(): Promise<SavedSnapshot> {
    const { target, encoder, lastSnapshot, memberId, member, signal, wallMs } = this.#context
    let position: LogPosition | undefined
    let revision = 0
    let timeMs = 0
    let index = member.backend.consistentIndex
    const store = await this.#openFile(() => {
      // Read at the cut, not earlier: a point-in-time restore must not start from a snapshot that
      // contains later writes.
      timeMs = wallMs()
      revision = member.currentRevision
      index = member.backend.consistentIndex
      position = this.#currentPosition()
      return position?.snapshot.v2
    })
    let positionFile: string | undefined
    try {
      if (position !== undefined) positionFile = await this.#savePosition(timeMs, index, position)
      const next: NextChunk = () => store.next()
      const file = await encoder.write(target, storeName(memberId, timeMs), next, signal)
      await lastSnapshot.record(file)
      const path = `${target.displayName.replace(/\/$/, '')}/${file.name}`
      return { timeMs, path, revision, bytes: file.bytes, chain: position?.chain }
    } catch (error) {
      if (positionFile !== undefined && isOutOfSpace(error))
        await target.remove(positionFile).catch(() => undefined)
      throw error
    } finally {
      store.close()
    }
  }

  /** `onCut` returns the v2 store if it has frozen it, so that this is not done twice. */
  #openFile(onCut?: () => FrozenStore | undefined): Promise<DatabaseFile> {
    const { backend, state } = this.#context.member
    const origin = this.#context.origin?.()
    const capture = (): FrozenStore | undefined => {
      const frozen = onCut?.()
      return state.v2.holdsOnlyClusterData ? undefined : (frozen ?? state.v2.freeze())
    }
    return promised((done) =>
      backend.whole.openDatabaseFile(done, { onCut: capture, origin, isTransient: false }),
    )
  }

  /** The space that a backup would take now, bytes. */
  async measure(): Promise<number> {
    const { archive, encoder, member } = this.#context
    const body = await this.#openFile()
    try {
      const position = archive && (await promised<LargeSnapshot>(member.snapshot().encode))
      const positionBytes = position?.data.length ?? 0
      return positionBytes + (await encoder.measure(() => body.next(), this.#context.signal))
    } finally {
      body.close()
    }
  }

  #currentPosition(): LogPosition | undefined {
    const { archive, member } = this.#context
    if (archive === undefined) return undefined
    const { appliedIndex, currentRevision: revision } = member
    const chain = archive.chainAfter(appliedIndex)
    return { chain, revision, setMs: archive.setMs, snapshot: member.snapshot() }
  }

  /** Written before the backend snapshot, so that a snapshot file implies a complete backup. */
  async #savePosition(timeMs: number, index: LogIndex, position: LogPosition): Promise<string> {
    const { chain, revision, setMs, snapshot } = position
    invariant(
      snapshot.metadata.index === index,
      'a backend snapshot and its log position have the same index',
    )
    const { archive, encoder, memberId: member, target } = this.#context
    await archive?.begin()
    const name = positionName({ member, timeMs, chain, index, revision, setMs })
    const parts = snapshotFileParts(await promised<LargeSnapshot>(snapshot.encode))
    const written = await encoder.write(
      target,
      name,
      async () => {
        // Each part takes time to encode, and the next one overwrites it.
        await new Promise((resolve) => setImmediate(resolve))
        const part = parts.next()
        return part.done === true ? undefined : part.value.slice()
      },
      this.#context.signal,
    )
    await archive?.recordSnapshot({ chain, index })
    return written.name
  }
}
