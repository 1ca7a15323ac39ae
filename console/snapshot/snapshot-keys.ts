/** Reads the keys of an `etcdctl snapshot save` file: a bbolt database followed by its SHA-256. */

import { sha256 } from '@noble/hashes/sha2.js'
import { type ByteString, fromBytes } from '../../src/base/bytes/byte-string.js'
import { countText } from '../../src/base/format/count-text.js'
import { type ImportFile, leaseNotes } from '../../src/key-restore/files/import-file.js'
import { BoltFile } from '../../src/store/bolt/bolt-file.js'
import { beginsDatabase, DATABASE_MAGIC_END } from '../../src/store/bolt/bolt-format.js'
import { BoltFileError, type BoltPage } from '../../src/store/bolt/bolt-page.js'
import { WireError } from '../../src/wire/reader.js'
import { CHUNK_BYTES, ChunkedFile } from './chunked-file.js'
import { NewestRows } from './newest-rows.js'

const CHECKSUM_BYTES = 32
/** File extensions of snapshots and of the archives that they often come in. */
const SNAPSHOT_NAME = /\.(db|snap|snapshot|gz|tgz|zip|xz|zst|bz2)$/i
/** No CSV or JSON file starts with this many consecutive zero bytes, even in UTF-16. */
const BINARY_START = /^.{0,7}\0\0\0/s
const NOT_A_SNAPSHOT =
  'This file is not an etcd snapshot. Choose a file from “etcdctl snapshot save”, and decompress it first if necessary.'

export interface SnapshotKeysOptions {
  /** Only keys with this prefix are read; empty = all. */
  readonly prefix: ByteString
  /** The memory limit for the keys and values that are read. */
  readonly bytesMax: number
  readonly signal: AbortSignal
  /** `share` goes from 0 to 1 in each step. */
  readonly onProgress: (step: 'checking' | 'reading', share: number) => void
}

const headerOf = async (file: Blob): Promise<Uint8Array> =>
  new Uint8Array(await file.slice(0, DATABASE_MAGIC_END).arrayBuffer())

/**
 * Whether to pass a file to `readSnapshotKeys`, which also has the error for other binary files.
 */
export async function isMeantAsSnapshot(file: File): Promise<boolean> {
  const header = await headerOf(file)
  return (
    beginsDatabase(header) || SNAPSHOT_NAME.test(file.name) || BINARY_START.test(fromBytes(header))
  )
}

/**
 * Reads the keys with a prefix that existed when the snapshot was saved. Rejects with a message for
 * the user if the file is truncated, corrupt or not a snapshot. Holds one chunk of the file, the
 * page ids and the matching keys in memory.
 */
export async function readSnapshotKeys(
  file: Blob,
  options: SnapshotKeysOptions,
): Promise<ImportFile> {
  if (file.size === 0) throw new Error('The file is empty.')
  if (!beginsDatabase(await headerOf(file))) throw new Error(NOT_A_SNAPSHOT)
  const slices = new ChunkedFile(file, options.signal)
  try {
    const database = await slices.withBytes(() => new BoltFile(slices.readAt, file.size))
    const hasChecksum = checkLength(database, file.size)
    if (hasChecksum) await verifyChecksum(slices, file.size - CHECKSUM_BYTES, options)
    const { entries, leased } = (await readRows({ slices, database }, options)).liveEntries()
    const notes: string[] = []
    if (!hasChecksum) {
      notes.push(
        'This file has no checksum, like a copy from a data directory. A corrupt value cannot be detected.',
      )
    }
    notes.push(...leaseNotes(leased))
    return { entries, notes }
  } catch (error) {
    if (!(error instanceof BoltFileError)) throw error
    throw new Error(`The snapshot is corrupt: ${error.message}.`, { cause: error })
  }
}

/** Throws if the file is truncated. Returns whether a checksum follows its pages. */
function checkLength({ meta }: BoltFile, fileBytes: number): boolean {
  const pagesBytes = meta.highWater * meta.pageBytes
  if (fileBytes < pagesBytes) {
    const [has, needs] = [countText(fileBytes), countText(pagesBytes)]
    throw new Error(`The snapshot is truncated: the file has ${has} of at least ${needs} bytes.`)
  }
  const restBytes = fileBytes % meta.pageBytes
  if (restBytes === 0 || restBytes === CHECKSUM_BYTES) return restBytes === CHECKSUM_BYTES
  throw new Error('The snapshot is truncated or corrupt: it does not end with a complete checksum.')
}

/** Data pages have no checksums, so only the file's checksum detects a corrupt value. */
async function verifyChecksum(
  slices: ChunkedFile,
  pagesBytes: number,
  { onProgress }: SnapshotKeysOptions,
): Promise<void> {
  // Web Crypto cannot hash incrementally, and is unavailable on pages served without TLS.
  const sum = sha256.create()
  for (let start = 0; start < pagesBytes; start += CHUNK_BYTES) {
    onProgress('checking', start / pagesBytes)
    sum.update(await slices.read({ start, end: Math.min(start + CHUNK_BYTES, pagesBytes) }))
  }
  const stored = await slices.read({ start: pagesBytes, end: pagesBytes + CHECKSUM_BYTES })
  if (fromBytes(stored) !== fromBytes(sum.digest())) {
    throw new BoltFileError('its content does not match its checksum')
  }
}

interface OpenFile {
  readonly slices: ChunkedFile
  readonly database: BoltFile
}

async function readRows(file: OpenFile, options: SnapshotKeysOptions): Promise<NewestRows> {
  const rows = new NewestRows(options.prefix, options.bytesMax)
  for await (const { page, share } of leavesOf(file, await rootOfKeys(file))) {
    options.onProgress('reading', share)
    // Newest first, so that older values of a key are never copied.
    for (let at = page.count - 1; at >= 0; at--) {
      try {
        rows.add({ revision: page.key(at), keyValue: page.value(at) })
      } catch (error) {
        throw error instanceof WireError
          ? page.corruption(`element ${at} is not an etcd key`)
          : error
      }
    }
  }
  return rows
}

async function rootOfKeys(file: OpenFile): Promise<number | BoltPage> {
  for await (const { page } of leavesOf(file, file.database.meta.root)) {
    for (let at = 0; at < page.count; at++) {
      const isOfKeys = page.isBucket(at) && fromBytes(page.key(at)) === 'key'
      if (isOfKeys) return file.database.bucketRoot(page, at)
    }
  }
  throw new Error(
    'This file is a bbolt database, but not an etcd database: it has no bucket “key”.',
  )
}

/**
 * Yields the leaf pages of a tree, each with the progress so far. etcd scatters leaves over the
 * file, so key order would take one read per leaf. Going level by level, from the end of the file,
 * reads each chunk about once per level.
 */
async function* leavesOf(
  { slices, database }: OpenFile,
  root: number | BoltPage,
): AsyncGenerator<Readonly<{ page: BoltPage; share: number }>> {
  if (typeof root !== 'number') {
    yield { page: root, share: 0 }
    return
  }
  const seen = new Set([root])
  for (let level = [root]; level.length > 0; ) {
    const below: number[] = []
    for (const [done, id] of level.entries()) {
      const page = await slices.withBytes(() => database.page(id))
      if (!page.isNode) throw page.corruption('expected a branch or leaf page')
      if (page.isLeaf) yield { page, share: done / level.length }
      for (let at = 0; !page.isLeaf && at < page.count; at++) {
        const child = page.child(at)
        if (child >= database.pages) throw page.corruption(`page ${child} is out of bounds`)
        if (seen.has(child)) throw page.corruption('the tree has a loop')
        seen.add(child)
        below.push(child)
      }
    }
    level = below.sort((left, right) => right - left)
  }
}
