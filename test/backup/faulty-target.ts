import { readdirSync, statSync } from 'node:fs'
import { rmdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { IncompleteListingError, type NameFilter } from '../../src/backup/backup-target.js'
import { DirectoryTarget } from '../../src/backup/directory-target.js'

/** A backup directory of limited size that can deny deletions. Its errors come from the kernel. */
export class FaultyTarget extends DirectoryTarget {
  capacityBytes = Number.POSITIVE_INFINITY
  deniesDeletions = false
  /** Whether deleted files keep their space, as they do while another process has them open. */
  keepsDeleted = false
  /** False for a location such as a bucket. */
  knowsFreeSpace = true
  deletionAttempts = 0
  /** The number of files after which a listing ends, as on an S3 server without paging. */
  listedFilesMax = Number.POSITIVE_INFINITY

  get usedBytes(): number {
    const sizeOf = (name: string): number =>
      statSync(join(this.displayName, name), { throwIfNoEntry: false })?.size ?? 0
    return readdirSync(this.displayName).reduce((sum, name) => sum + sizeOf(name), 0)
  }

  override async list(signal?: AbortSignal, isWanted?: NameFilter, onIncomplete?: () => void) {
    if (this.listedFilesMax === Number.POSITIVE_INFINITY) return super.list(signal, isWanted)
    const names = (await super.list(signal)).toSorted()
    if (names.length > this.listedFilesMax) {
      if (onIncomplete === undefined) throw new IncompleteListingError('truncated')
      onIncomplete()
    }
    return names.slice(0, this.listedFilesMax).filter((name) => isWanted?.(name) ?? true)
  }

  override write(name: string, blocks: AsyncIterable<Buffer>, signal: AbortSignal) {
    const fits = (block: Buffer): boolean => this.usedBytes + block.length <= this.capacityBytes
    async function* limited(): AsyncGenerator<Buffer> {
      for await (const block of blocks) {
        if (!fits(block)) await writeFile('/dev/full', block)
        yield block
      }
    }
    return super.write(name, limited(), signal)
  }

  override async freeBytes(): Promise<number | undefined> {
    return this.knowsFreeSpace ? this.capacityBytes - this.usedBytes : undefined
  }

  override async remove(name: string): Promise<void> {
    this.deletionAttempts += 1
    // Fails, because the path is a file.
    if (this.deniesDeletions) return rmdir(join(this.displayName, name))
    if (this.keepsDeleted) this.capacityBytes -= await this.bytesFreedBy([name])
    return super.remove(name)
  }
}
