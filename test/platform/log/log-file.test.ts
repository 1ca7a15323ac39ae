// Goal: a log file is put aside by the rules of etcd's library, and no line is lost or cut by it. Method: files of a
// megabyte in a folder of their own.
import { mkdirSync, openSync, readdirSync, readFileSync, rmSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeEach, expect, test } from 'vitest'
import { LogFile, type RotationRules } from '../../../src/platform/log/log-file.js'

const folder = join(import.meta.dirname, '../../../.tmp/platform-log-file')
const path = join(folder, 'etcd.log')
const HALF = Buffer.from(`${'x'.repeat(524_287)}\n`)

beforeEach(() => {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const rules: RotationRules = {
  megabytesMax: 1,
  daysMax: 0,
  filesMax: 0,
  isLocalTime: false,
  isCompressed: false,
}
const create = (changes: Partial<RotationRules> = {}): LogFile =>
  new LogFile(path, { ...rules, ...changes }, () => openSync(path, 'a'))

/** Each file needs a name of its own, which has milliseconds. */
const nextMillisecond = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 5))
async function fill(file: LogFile, halves: number): Promise<void> {
  for (let n = 0; n < halves; n++) {
    await nextMillisecond()
    file.write(HALF)
  }
  await file.tidied()
}
const aside = (): readonly string[] => readdirSync(folder).filter((name) => name !== 'etcd.log')

test('a full file gets a name with the time, and a new one is begun', async () => {
  await fill(create(), 5)
  expect(aside()).toHaveLength(2)
  for (const name of aside()) {
    expect(name).toMatch(/^etcd-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}\.log$/)
    expect(readFileSync(join(folder, name))).toHaveLength(2 * HALF.length)
  }
  expect(readFileSync(path)).toHaveLength(HALF.length)
})

test('a file that is there already is gone on with', async () => {
  await fill(create(), 1)
  await fill(create(), 2)
  expect(aside()).toHaveLength(1)
})

test('a line that was written in part is finished where it began', async () => {
  const file = create()
  await fill(file, 1)
  file.write(HALF.subarray(0, -1))
  file.write(Buffer.from('the rest\n'))
  expect(aside()).toHaveLength(0)
  file.write(Buffer.from('next\n'))
  expect(aside()).toHaveLength(1)
  expect(readFileSync(path, 'utf8')).toBe('next\n')
})

test('only the newest are kept, and none that is too old', async () => {
  await fill(create({ filesMax: 2 }), 9)
  expect(aside()).toHaveLength(2)
  const [oldest = ''] = aside()
  utimesSync(join(folder, oldest), 0, 0)
  await fill(create({ daysMax: 1 }), 2)
  expect(aside()).not.toContain(oldest)
})

test('files put aside are compressed whole', async () => {
  await fill(create({ isCompressed: true }), 3)
  const [name = ''] = aside()
  expect(aside()).toHaveLength(1)
  expect(name).toMatch(/\.log\.gz$/)
  expect(gunzipSync(readFileSync(join(folder, name)))).toHaveLength(2 * HALF.length)
})

test('a file that somebody else moved costs no line', async () => {
  const file = create()
  await fill(file, 2)
  rmSync(path)
  await fill(file, 1)
  expect(readFileSync(path)).toHaveLength(HALF.length)
})

test('without rules it grows', () => {
  const file = new LogFile(path, undefined, () => openSync(path, 'a'))
  for (let n = 0; n < 3; n++) file.write(HALF)
  expect(aside()).toHaveLength(0)
})
