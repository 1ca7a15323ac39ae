import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'

/** A file occupies a whole number of blocks of this size, and at least one. */
const BLOCK_BYTES = 4096

/** Disk usage of all files except the tables, whose size the engine reports. */
export async function overheadOf(directory: string): Promise<number> {
  const names = (await readdir(directory)).filter((name) => !/\.(ldb|sst)$/.test(name))
  // The engine may remove an old file at any time.
  const sizes = names.map((name) =>
    stat(join(directory, name)).then(
      (found) =>
        (found.isFile() ? Math.max(1, Math.ceil(found.size / BLOCK_BYTES)) : 0) * BLOCK_BYTES,
      () => 0,
    ),
  )
  return (await Promise.all(sizes)).reduce((sum, bytes) => sum + bytes, 0)
}
