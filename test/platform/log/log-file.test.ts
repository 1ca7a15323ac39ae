// Goal: log files are rotated by the rules of etcd's library, without losing or splitting a line.
// Method: 1 MB files in a temporary directory.
import { mkdirSync, openSync, readdirSync, readFileSync, rmSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { LogFile, type RotationRules } from '../../../src/platform/log/log-file.js'

const directory = join(import.meta.dirname, '../../../.tmp/platform-log-file')
const path = join(directory, 'etcd.log')
const HALF = Buffer.from(`${'x'.repeat(524_287)}\n`)

beforeEach(() => {
  rmSync(directory, { recursive: true, force: true })
  mkdirSync(directory, { recursive: true })
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

const rules: RotationRules = {
  megabytesMax: 1,
  daysMax: 0,
  filesMax: 0,
  isLocalTime: false,
  isCompressed: false,
}
function open(rotation: RotationRules | undefined): LogFile {
  const file = new LogFile(path, rotation, () => openSync(path, 'a'))
  onTestFinished(() => file.close())
  return file
}
const create = (changes: Partial<RotationRules> = {}): LogFile => open({ ...rules, ...changes })

/** Rotated file names have millisecond resolution, and must be distinct. */
const nextMillisecond = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 5))
async function fill(file: LogFile, halves: number): Promise<void> {
  for (let n = 0; n < halves; n++) {
    await nextMillisecond()
    file.write(HALF)
  }
  await file.tidied()
}
const aside = (): readonly string[] => readdirSync(directory).filter((name) => name !== 'etcd.log')

test('a full file is rotated to a name with a timestamp', async () => {
  await fill(create(), 5)
  expect(aside()).toHaveLength(2)
  for (const name of aside()) {
    expect(name).toMatch(/^etcd-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}\.log$/)
    expect(readFileSync(join(directory, name))).toHaveLength(2 * HALF.length)
  }
  expect(readFileSync(path)).toHaveLength(HALF.length)
})

test('an existing file is appended to', async () => {
  await fill(create(), 1)
  await fill(create(), 2)
  expect(aside()).toHaveLength(1)
})

test('a partly written line is finished before the rotation', async () => {
  const file = create()
  await fill(file, 1)
  file.write(HALF.subarray(0, -1))
  file.write(Buffer.from('the rest\n'))
  expect(aside()).toHaveLength(0)
  file.write(Buffer.from('next\n'))
  expect(aside()).toHaveLength(1)
  expect(readFileSync(path, 'utf8')).toBe('next\n')
})

test('rotated files are pruned by count and by age', async () => {
  await fill(create({ filesMax: 2 }), 9)
  expect(aside()).toHaveLength(2)
  const [oldest = ''] = aside()
  utimesSync(join(directory, oldest), 0, 0)
  await fill(create({ daysMax: 1 }), 2)
  expect(aside()).not.toContain(oldest)
})

test('rotated files are compressed', async () => {
  await fill(create({ isCompressed: true }), 3)
  const [name = ''] = aside()
  expect(aside()).toHaveLength(1)
  expect(name).toMatch(/\.log\.gz$/)
  expect(gunzipSync(readFileSync(join(directory, name)))).toHaveLength(2 * HALF.length)
})

test('no line is lost if another process removes the file', async () => {
  const file = create()
  await fill(file, 2)
  rmSync(path)
  await fill(file, 1)
  expect(readFileSync(path)).toHaveLength(HALF.length)
})

test('the file is not rotated without rotation settings', () => {
  const file = open(undefined)
  for (let n = 0; n < 3; n++) file.write(HALF)
  expect(aside()).toHaveLength(0)
})
