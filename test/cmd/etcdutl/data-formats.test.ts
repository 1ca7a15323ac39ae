// Goal: the offline commands give the same results on data formats 1 and 2, never migrate a directory, and reject a later
// format. Method: a member in this process writes a directory of format 2. A recorded directory of format 1 has the same
// writes.

import { createHash } from 'node:crypto'
import {
  chownSync,
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { revision } from '../../../src/base/ids.js'
import { connect, METHODS } from '../../../src/client/index.js'
import { directoryBytes } from '../../../src/cmd/etcdutl/backend/backend-files.js'
import { counterBytes, counterOf, textRow } from '../../../src/cmd/etcdutl/backend/stored-rows.js'
import { changeBackend } from '../../../src/cmd/etcdutl/backend/writable-backend.js'
import { engineKey } from '../../../src/store/backend/buckets.js'
import { promisedVoid } from '../../../src/store/backend/promised.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { startMember } from '../../client/test-member.js'
import { unpackDirectory } from '../../suites/interop/support/directory-archive.js'
import { run } from './offline.js'

/** Written by 0.9.0. */
const FORMAT_1 = join(import.meta.dirname, '../../golden/stored-data/format-1/small.gz')
const VALUE_BYTES = 20_000
const KEYS = 20
let root = ''
let count = 0

const newPath = (): string => join(root, `directory-${count++}`)
const pathsIn = (directory: string): readonly string[] =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => join(directory, name))

async function succeed(...words: readonly string[]): Promise<string> {
  const { code, out, err } = await run(...words)
  expect({ code, err }).toEqual({ code: 0, err: '' })
  return out
}

function copyOf(format: 1 | 2): string {
  const copy = newPath()
  cpSync(join(root, `format-${format}`), copy, { recursive: true })
  return copy
}

function formatOf(dataDir: string): readonly unknown[] {
  const hasSegments = existsSync(join(dataDir, 'member/leveldb/segments'))
  return [readFileSync(join(dataDir, 'member/format'), 'utf8'), hasSegments]
}
const FORMATS = { 1: ['1\n', false], 2: ['2\n', true] } as const

/** HashKV of a data directory of this server, or of one in etcd's format. */
const hashOf = (dataDir: string): Promise<string> => succeed('hashkv', dataDir)

/** The first write is compacted, but too small a part of its segment to be merged away. */
beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'etcdutl-formats-'))
  const member = await startMember({ dataDir: join(root, 'format-2') })
  const client = connect({ endpoints: [member.url] })
  for (let at = 0; at <= KEYS; at++) await client.put(`key/${at % KEYS}`, 'v'.repeat(VALUE_BYTES))
  await client.rpc.call(METHODS.compact, { revision: revision(KEYS + 2), physical: true })
  await client.close()
  await member.stop()
  unpackDirectory(FORMAT_1, join(root, 'format-1'))
})
afterAll(() => rmSync(root, { recursive: true }))

test.each([1, 2] as const)('all commands read format %i, and keep the format', async (format) => {
  const dataDir = copyOf(format)
  const expected = await hashOf(copyOf(2))
  expect(await hashOf(dataDir)).toBe(expected)
  const status = JSON.parse(await succeed('snapshot', 'status', dataDir, '-w', 'json'))
  expect(status).toMatchObject({ revision: KEYS + 2, totalKey: KEYS })
  expect(status.totalSize).toBeGreaterThan(KEYS * VALUE_BYTES)
  expect(await succeed('verify', '--data-dir', dataDir)).toContain(`revision ${KEYS + 2}`)
  expect(await succeed('inspect', dataDir)).toContain('key/')
  for (const words of [
    ['export', dataDir, '--to'],
    ['backup', '--data-dir', dataDir, '--backup-dir'],
    ['rescue', dataDir, '--bump-revision=0', '--data-dir'],
  ]) {
    const to = newPath()
    await succeed(...words, to)
    expect(await hashOf(to)).toBe(expected)
  }
  await succeed('migrate', '--data-dir', dataDir, '--target-version', '3.6', '--force')
  await succeed('defrag', '--data-dir', dataDir)
  expect(await hashOf(dataDir)).toBe(expected)
  expect(formatOf(dataDir)).toEqual(FORMATS[format])
})

test('defrag removes the compacted rows from the segments', async () => {
  const dataDir = copyOf(2)
  const segments = join(dataDir, 'member/leveldb/segments')
  expect(directoryBytes(segments)).toBeGreaterThan((KEYS + 1) * VALUE_BYTES)
  await succeed('defrag', '--data-dir', dataDir)
  expect(directoryBytes(segments)).toBeLessThan((KEYS + 1) * VALUE_BYTES)
})

test.each([
  1, 2,
] as const)('a rescue that replays writes changes no file of format %i', async (format) => {
  const dataDir = copyOf(format)
  // The backend then lacks the effect of the last two entries, a put and the compaction.
  await changeBackend(dataDir, new MemoryLog(), async ({ engine }) => {
    const key = engineKey('meta', textRow('consistent_index', '').key)
    const batch = engine.batch()
    batch.put(key, counterBytes(counterOf(engine.get(key)) - 2))
    await promisedVoid((done) => batch.write({ sync: true }, done))
  })
  const contents = () =>
    pathsIn(dataDir)
      .filter((path) => statSync(path).isFile() && !path.endsWith('.tmp'))
      .map((path) => [path, createHash('sha1').update(readFileSync(path)).digest('hex')])
  const [before, to] = [contents(), newPath()]
  await succeed('rescue', dataDir, '--data-dir', to, '--bump-revision=0')
  const status = JSON.parse(await succeed('snapshot', 'status', to, '-w', 'json'))
  expect(status).toMatchObject({ revision: KEYS + 3, totalKey: KEYS })
  expect(contents()).toEqual(before)
})

test('a member migrates a directory of format 1, with the same contents', async () => {
  const dataDir = copyOf(1)
  await (await startMember({ dataDir })).stop()
  expect(formatOf(dataDir)).toEqual(FORMATS[2])
  expect(await hashOf(dataDir)).toBe(await hashOf(copyOf(2)))
})

test('every command rejects a later format', async () => {
  const dataDir = copyOf(2)
  writeFileSync(join(dataDir, 'member/format'), '3\n')
  for (const words of [
    ['hashkv', dataDir],
    ['snapshot', 'status', dataDir],
    ['inspect', dataDir],
    ['rescue', dataDir],
    ['export', dataDir, '--to', newPath()],
    ['backup', '--data-dir', dataDir, '--backup-dir', newPath()],
    ['migrate', '--data-dir', dataDir, '--target-version', '3.6'],
    ...['verify', 'defrag'].map((name) => [name, '--data-dir', dataDir]),
  ]) {
    const { code, err } = await run(...words)
    expect([words, code, err]).toEqual([words, 1, expect.stringContaining('has format "3"')])
  }
})

test('defrag leaves all files to the owner of the member', async () => {
  const dataDir = copyOf(2)
  // Only root can change an owner.
  const owner = process.getuid?.() === 0 ? 65534 : statSync(dataDir).uid
  for (const path of pathsIn(dataDir)) chownSync(path, owner, -1)
  await succeed('defrag', '--data-dir', dataDir)
  expect(pathsIn(dataDir).filter((path) => statSync(path).uid !== owner)).toEqual([])
})
