import type { SpooledBytes } from '../../base/bytes/large-bytes.js'
import { humanSize } from '../../base/format/human-size.js'
import type { LogIndex } from '../../base/ids.js'
import { noSpaceError } from '../../base/no-space.js'
import type { LargeSnapshot } from '../../store/snapshot/snapshot-file.js'
import type { SnapshotFiles } from '../../store/snapshot/snapshot-files.js'
import type { DiskSpace } from '../../store/space/disk-space.js'
import type { Snapshot } from '../../wire/raftpb.js'

interface ReceivedDataPorts {
  readonly snapshotFiles: Pick<SnapshotFiles, 'spool'>
  readonly space?: Pick<DiskSpace, 'snapshotBudgetBytes'> | undefined
}

/**
 * The large v2 stores of received snapshots. They stay on disk, because the member's own v2 store
 * may have filled its memory, and Raft sees their snapshots without data.
 */
export class ReceivedData {
  readonly #ports: ReceivedDataPorts
  readonly #byIndex = new Map<LogIndex, SpooledBytes>()

  constructor(ports: ReceivedDataPorts) {
    this.#ports = ports
  }

  /** Rejects with the code ENOSPC if the data and its snapshot file do not both fit on the disk. */
  spool(chunks: AsyncIterable<Uint8Array>): Promise<SpooledBytes> {
    const { snapshotFiles, space } = this.#ports
    async function* withinBudget(): AsyncGenerator<Uint8Array> {
      let bytes = 0
      for await (const chunk of chunks) {
        bytes += chunk.length
        if (space !== undefined && space.snapshotBudgetBytes() < chunk.length + bytes)
          throw noSpaceError(
            `no space left on device for a v2 store of at least ${humanSize(bytes)}`,
          )
        yield chunk
      }
    }
    return snapshotFiles.spool(withinBudget())
  }

  /** Keeps the data of a staged snapshot. An earlier copy stays, because it may be in use. */
  keep(index: LogIndex, data: SpooledBytes): void {
    if (this.#byIndex.has(index)) data.discard()
    else this.#byIndex.set(index, data)
  }

  /** The snapshot with its data, wherever that is. */
  complete(snapshot: Snapshot): LargeSnapshot {
    const { metadata } = snapshot
    const data = this.#byIndex.get(metadata.index)
    return data === undefined ? snapshot : { data, metadata }
  }

  /** Removes the data of the snapshots that have been installed or overtaken. */
  discardThrough(applied: LogIndex): void {
    for (const [index, data] of this.#byIndex) {
      if (index > applied) continue
      this.#byIndex.delete(index)
      data.discard()
    }
  }
}
