// Goal: the live keys of a snapshot are read in chunks, and an invalid file gives a clear error.
// Method: intact and corrupt files from our writer; the interop suite covers those of running
// members and etcd.
import { createHash } from 'node:crypto'
import { expect, test } from 'vitest'
import { CHUNK_BYTES } from '../../../console/snapshot/chunked-file.js'
import { NewestRows } from '../../../console/snapshot/newest-rows.js'
import {
  isMeantAsSnapshot,
  readSnapshotKeys,
  type SnapshotKeysOptions,
} from '../../../console/snapshot/snapshot-keys.js'
import { leaseId } from '../../../src/base/ids.js'
import { encodeRowKey } from '../../../src/core/mvcc/row-key.js'
import type { BoltEntry } from '../../../src/store/bolt/bolt-file.js'
import { planDatabase } from '../../../src/store/bolt/database-writer.js'
import { KeyValue } from '../../../src/wire/mvccpb.js'

const PAGE_BYTES = 4096
/** Without a value it is a deletion. */
type Change = readonly [key: string, value?: string, lease?: bigint]

const bytesOf = (text: string): Buffer => Buffer.from(text, 'latin1')
const rowsOf = (changes: readonly Change[]): BoltEntry[] =>
  changes.map(([key, value, lease = 0n], at) => ({
    key: encodeRowKey(2 + (at >> 1), at % 2, value === undefined),
    value: KeyValue.encode({
      key: bytesOf(key),
      value: bytesOf(value ?? ''),
      lease: leaseId(lease),
    }),
  }))

async function database(rows: readonly BoltEntry[], name = 'key'): Promise<Buffer> {
  const parts: Uint8Array[] = []
  const planned = await planDatabase([{ name, rows: () => rows }])
  for await (const part of planned.parts()) parts.push(Buffer.from(part))
  return Buffer.concat(parts)
}
const summed = (pages: Buffer): Buffer =>
  Buffer.concat([pages, createHash('sha256').update(pages).digest()])
const read = (file: Uint8Array | Blob, options: Partial<SnapshotKeysOptions> = {}) =>
  readSnapshotKeys(file instanceof Blob ? file : new Blob([file]), {
    prefix: '',
    bytesMax: 2 ** 28,
    signal: new AbortController().signal,
    onProgress: () => undefined,
    ...options,
  })

const HISTORY: readonly Change[] = [
  ['a/changed', 'old'],
  ['a/changed', 'new'],
  ['a/deleted', '1'],
  ['a/again', '1', 7n],
  ['a/deleted'],
  ['a/again'],
  ['a/again', '\xff\0'],
  ['a/\xff', '', 7n],
  ['b', 'other'],
  ['a', 'shorter'],
]
const LIVING = [
  { key: 'a/again', value: '\xff\0' },
  { key: 'a/changed', value: 'new' },
  { key: 'a/\xff', value: '' },
]
const many = (count: number): Change[] =>
  Array.from({ length: count }, (_, at) => [`many/${at % 100}`, String(at).padEnd(1000)])

test('returns the newest value of each live key with the prefix', async () => {
  expect(await read(summed(await database(rowsOf(HISTORY))), { prefix: 'a/' })).toEqual({
    entries: LIVING,
    notes: [expect.stringContaining('1 key had a lease.')],
  })
  expect(await read(summed(await database([])))).toEqual({ entries: [], notes: [] })
})

test("accepts rows in any order, as in etcd's pages", () => {
  const rows = rowsOf(HISTORY)
  for (let first = 0; first < rows.length; first++) {
    const newest = new NewestRows('a/', 1000)
    for (const { key, value } of [...rows.slice(first), ...rows.slice(0, first)]) {
      newest.add({ revision: key, keyValue: value })
    }
    expect(newest.liveEntries()).toEqual({ entries: LIVING, leased: 1 })
  }
})

test('reads a large file in few chunks, including a value larger than a chunk', async () => {
  const large = 'x'.repeat(CHUNK_BYTES + 5)
  const file = new Blob([summed(await database(rowsOf([...many(4000), ['many/large', large]])))])
  const lengths: number[] = []
  const slice = file.slice.bind(file)
  file.slice = (start = 0, end = 0) => {
    lengths.push(end - start)
    return slice(start, end)
  }
  const { entries } = await read(file, { prefix: 'many/' })
  expect(entries).toHaveLength(101)
  expect(entries[0]).toEqual({ key: 'many/0', value: '3900'.padEnd(1000) })
  expect(entries.at(-1)?.value === large).toBe(true)
  expect(Math.max(...lengths)).toBeLessThan(2.1 * CHUNK_BYTES)
  expect(lengths.length).toBeLessThan((4 * file.size) / CHUNK_BYTES)
})

test('enforces its memory limit, and stops when aborted', async () => {
  const file = summed(await database(rowsOf(many(300))))
  await expect(read(file, { bytesMax: 102_400 })).rejects.toThrow('exceed 100 KiB')
  expect((await read(file, { bytesMax: 102_400, prefix: 'many/1' })).entries).toHaveLength(11)
  await expect(read(file, { signal: AbortSignal.abort() })).rejects.toThrow('aborted')
})

test('reports a file truncated at any position', async () => {
  const file = summed(await database(rowsOf(many(20))))
  for (const length of [100, PAGE_BYTES, 3 * PAGE_BYTES + 32, file.length - 33, file.length - 1]) {
    await expect(read(file.subarray(0, length)), `${length}`).rejects.toThrow('is truncated')
  }
  await expect(read(file.subarray(0, 0))).rejects.toThrow('The file is empty.')
})

test('detects a changed byte by the checksum, or notes that there is none', async () => {
  const file = summed(await database(rowsOf(HISTORY)))
  file.write('N', file.indexOf('new'))
  await expect(read(file)).rejects.toThrow('corrupt: its content does not match its checksum.')
  expect((await read(file.subarray(0, -32))).notes[0]).toMatch(/^This file has no checksum/)
})

test('names the corrupt page in a file without a checksum', async () => {
  const whole = await database(rowsOf(many(20)))
  const branch = whole.length / PAGE_BYTES - 1
  const withChild = (child: number): Buffer => {
    const file = Buffer.from(whole)
    file.writeUInt32LE(child, branch * PAGE_BYTES + 24)
    return file
  }
  await expect(read(withChild(branch))).rejects.toThrow(`page ${branch} (branch): the tree has a`)
  await expect(read(withChild(999))).rejects.toThrow('page 999 is out of bounds')
  await expect(read(withChild(1))).rejects.toThrow('page 1 (meta): expected a branch or leaf page')
  for (const row of [
    { key: bytesOf('short'), value: KeyValue.encode({ key: bytesOf('a') }) },
    { key: encodeRowKey(2, 0, false), value: bytesOf('\x0a\x7fcut') },
    { key: encodeRowKey(2, 0, false), value: bytesOf('') },
  ]) {
    await expect(read(await database([row]))).rejects.toThrow('element 0 is not an etcd key')
  }
})

test('rejects a file that is not an etcd snapshot', async () => {
  await expect(read(await database([], 'users'))).rejects.toThrow('but not an etcd database')
  await expect(read(bytesOf('SQLite format 3\0 and more'))).rejects.toThrow('not an etcd snapshot')
})

test('recognizes a snapshot by its content or name, but not a text file', async () => {
  const isMeant = (bytes: Uint8Array, name: string) => isMeantAsSnapshot(new File([bytes], name))
  expect(await isMeant(await database([]), 'monday')).toBe(true)
  expect(await isMeant(bytesOf('\x1f\x8b\x08\x08'), 'monday.db.gz')).toBe(true)
  expect(await isMeant(Buffer.alloc(100), 'monday')).toBe(true)
  expect(await isMeant(bytesOf('key,value\na,\0\0\0'), 'keys.csv')).toBe(false)
  expect(await isMeant(Buffer.from('{"Ā":"b"}', 'utf16le'), 'keys')).toBe(false)
})
