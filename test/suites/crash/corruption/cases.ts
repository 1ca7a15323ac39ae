/** The ways to damage a data directory. The file formats are parsed here, independently of the code under test. */
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'

const SECTOR_BYTES = 512
/** The offset of the record type in a WAL frame. */
const WAL_TYPE_AT = 9

export interface Damage {
  readonly title: string
  /** Relative to `member/`. */
  readonly path: string
  readonly kind: 'flip' | 'zero' | 'truncate' | 'remove'
  readonly offset: number
  /** The bit to flip. Default: chosen by the seed. */
  readonly bit?: number
}

/** A part of a file. `fields` has one offset in each of its fields, relative to `start`. */
type Structure = Readonly<{ name: string; start: number; end: number; fields: readonly number[] }>

function* walRecords(bytes: Buffer): Generator<Structure> {
  const types = ['', 'metadata', 'entry', 'hard state', 'CRC', 'snapshot']
  for (let start = 0; start < bytes.length && bytes.readUInt32LE(start) > 0; ) {
    const end = start + 8 + bytes.readUInt32LE(start)
    yield {
      name: `${types[bytes.readUInt8(start + WAL_TYPE_AT)]} record`,
      start,
      end,
      fields: [0, 11],
    }
    start = 8 * Math.ceil(end / 8)
  }
}

function* segmentParts(bytes: Buffer): Generator<Structure> {
  yield { name: 'header', start: 0, end: 16, fields: [0, 8] }
  let start = 16
  // A row's key starts with the zeros of a small revision; the key index does not.
  while (start + 25 < bytes.length && bytes.readUInt32BE(start + 8) === 0) {
    const length = bytes.readUInt32LE(start + 4)
    const end = start + 25 + (length >>> 31) + (length % 2 ** 31)
    const name = `${length >>> 31 ? 'tombstone' : 'row'} ${bytes.readUInt32BE(start + 12)}`
    yield { name, start, end, fields: [0, 4, 15, 29] }
    start = end
  }
  if (start < bytes.length) yield { name: 'key index', start, end: bytes.length, fields: [0, 5] }
}

/** A LevelDB log or manifest of less than one 32 KiB block. */
function* levelRecords(bytes: Buffer): Generator<Structure> {
  for (let start = 0; start < bytes.length; ) {
    const end = start + 7 + bytes.readUInt16LE(start + 4)
    yield { name: 'record', start, end, fields: [0, 4, 5, 6] }
    start = end
  }
}

function structuresOf(path: string, bytes: Buffer): readonly Structure[] {
  const end = bytes.length
  if (end === 0) return []
  if (path.endsWith('.wal')) return [...walRecords(bytes)]
  if (path.endsWith('.seg')) return [...segmentParts(bytes)]
  if (/\.log$|MANIFEST/.test(path)) return [...levelRecords(bytes)]
  if (!path.endsWith('.ldb')) return [{ name: 'contents', start: 0, end, fields: [0, end >> 1] }]
  return [
    { name: 'blocks', start: 0, end: end - 48, fields: [0, end >> 1, end - 100, end - 60] },
    { name: 'footer', start: end - 48, end, fields: [0, 4, 30] },
  ]
}

/** Of the structures with the same name, keeps the first, the middle and the last one. */
const representatives = (all: readonly Structure[]): readonly Structure[] =>
  all.filter((one) => {
    const same = all.filter(({ name }) => name === one.name)
    return [0, same.length >> 1, same.length - 1].includes(same.indexOf(one))
  })

function* damageToFile(path: string, bytes: Buffer): Generator<Damage> {
  const at = (kind: Damage['kind'], offset: number, name: string): Damage => ({
    title: `${path}: ${kind} at ${offset} (${name})`,
    path,
    kind,
    offset,
  })
  const structures = structuresOf(path, bytes)
  for (const { name, start, end, fields } of representatives(structures)) {
    for (const field of new Set([...fields, end - start - 1])) yield at('flip', start + field, name)
    // No checksum covers the type, and each of these bits can turn it into another valid one.
    for (const bit of path.endsWith('.wal') ? [0, 1, 2] : [])
      yield { ...at('flip', start + WAL_TYPE_AT, `${name}, type bit ${bit}`), bit }
    for (const offset of new Set([start, (start + end) >> 1])) yield at('truncate', offset, name)
  }
  const zeroedEnd = structures.length > 1 ? (structures.at(-1)?.end ?? 0) : structures.length
  for (let offset = 0; offset < zeroedEnd; offset += SECTOR_BYTES)
    yield at('zero', offset, 'sector')
}

/** Every case for the files and directories under `member`. */
export function* casesOf(member: string): Generator<Damage> {
  for (const path of readdirSync(member, { recursive: true, encoding: 'utf8' }).sort()) {
    yield { title: `${path}: remove`, path, kind: 'remove', offset: 0 }
    const file = join(member, path)
    if (statSync(file).isFile()) yield* damageToFile(path, readFileSync(file))
  }
}

/** Changes the contents of a file. */
export function damaged(bytes: Buffer, { bit, kind, offset }: Damage, seed: number): Buffer {
  if (kind === 'truncate') return bytes.subarray(0, offset)
  if (kind === 'zero') return bytes.fill(0, offset, Math.min(bytes.length, offset + SECTOR_BYTES))
  bytes.writeUInt8(bytes.readUInt8(offset) ^ (1 << (bit ?? ((offset >> 3) + seed) % 8)), offset)
  return bytes
}
