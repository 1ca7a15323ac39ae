/** Rows per chunk. A chunk is the unit in which deletions are written to the engine. */
export const CHUNK_ROWS = 2048
export const CHUNK_BYTES = CHUNK_ROWS / 8

/** The positions in one segment whose rows a compaction has deleted: a bitmap in chunks. */
export class DeletedRows {
  /** By chunk number; undefined if the chunk has no deleted row. */
  readonly chunks: (Uint8Array | undefined)[] = []

  has(position: number): boolean {
    const chunk = this.chunks[Math.floor(position / CHUNK_ROWS)]
    if (chunk === undefined) return false
    return ((chunk[(position % CHUNK_ROWS) >>> 3] as number) & (1 << (position & 7))) !== 0
  }

  /** Returns the number of the chunk that changed. */
  add(position: number): number {
    const number = Math.floor(position / CHUNK_ROWS)
    const chunk = this.chunks[number] ?? new Uint8Array(CHUNK_BYTES)
    this.chunks[number] = chunk
    const at = (position % CHUNK_ROWS) >>> 3
    chunk[at] = (chunk[at] as number) | (1 << (position & 7))
    return number
  }

  copy(): DeletedRows {
    const copy = new DeletedRows()
    for (const chunk of this.chunks) copy.chunks.push(chunk?.slice())
    return copy
  }
}
