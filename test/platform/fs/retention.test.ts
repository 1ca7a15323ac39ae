// Goal: files are retained while a copy may run, within limits of space and time. Method: real files, a clock of the test.
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { COPY_WINDOW_MS, CopyDetector } from '../../../src/platform/fs/copy-detector.js'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import { RetainingDisk } from '../../../src/platform/fs/retaining-disk.js'
import {
  RETAINED_BYTES_MAX,
  RETAINED_MS_MAX,
  RetentionPolicy,
} from '../../../src/platform/fs/retention-policy.js'

let directory: string
let nowMs: number
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'retention-'))
  nowMs = 0
})
afterEach(() => rmSync(directory, { recursive: true }))

test('a new access time counts as a copy, for a while', ({ skip }) => {
  utimesSync(directory, 1, new Date())
  readdirSync(directory)
  skip(statSync(directory).atimeMs === 1000, 'this file system records no access times')
  const detector = new CopyDetector(directory, () => nowMs)
  expect(detector.poll()).toBe(false)
  detector.start()
  expect(detector.poll()).toBe(false)
  utimesSync(directory, new Date(), new Date())
  expect(detector.poll()).toBe(true)
  nowMs += COPY_WINDOW_MS
  expect(detector.poll()).toBe(false)
  nodeDisk.list(directory)
  expect(detector.poll()).toBe(true)
})

test('a copy is assumed where access times cannot be used', () => {
  const detector = new CopyDetector(join(directory, 'absent'), () => nowMs)
  detector.start()
  nowMs += COPY_WINDOW_MS
  expect(detector.poll()).toBe(true)
})

test('retention ends at the limits of size, free space and time', () => {
  let freeBytes = 2 ** 40
  const detector = { poll: () => true, listingCount: 1 }
  const options = { detector, nowMs: () => nowMs, freeBytes: () => freeBytes }
  const policy = new RetentionPolicy(directory, options)
  expect(policy.shouldRetain(RETAINED_BYTES_MAX)).toBe(true)
  expect(policy.shouldRetain(RETAINED_BYTES_MAX + 1)).toBe(false)
  freeBytes = 7000
  expect([1001, 1000].map((bytes) => policy.shouldRetain(bytes))).toEqual([false, true])
  nowMs += RETAINED_MS_MAX
  expect([1, 1].map((bytes) => policy.shouldRetain(bytes))).toEqual([false, true])
})

test('a removed file is hidden at once and unlinked later', () => {
  let isRetained = true
  const disk = new RetainingDisk(nodeDisk, { shouldRetain: () => isRetained })
  const path = `${directory}/old.wal`
  writeFileSync(path, 'entries')
  disk.remove(path)
  disk.maybeRelease()
  expect([disk.list(directory), disk.stat(path), existsSync(path)]).toEqual([[], undefined, true])
  isRetained = false
  disk.maybeRelease()
  expect(existsSync(path)).toBe(false)
})

test('a temporary name stays, and a file that takes a retained name survives', async () => {
  const disk = new RetainingDisk(nodeDisk, { shouldRetain: () => true })
  const [temporary, final] = [join(directory, '0.tmp'), join(directory, 'new.wal')]
  writeFileSync(temporary, 'entries')
  writeFileSync(final, 'removed')
  disk.remove(final)
  await new Promise((done) => disk.renameAsync(temporary, final, done))
  expect(readFileSync(temporary, 'utf8')).toBe('')
  disk.open(temporary, { create: true, isDurable: false }).close()
  disk.release()
  expect(nodeDisk.list(directory)).toEqual(['0.tmp', 'new.wal'])
  expect(readFileSync(final, 'utf8')).toBe('entries')
})

test('discarded files are unlinked in the background, in order, and retried after a failure', async () => {
  const failures: unknown[] = []
  const disk = new RetainingDisk(nodeDisk, { shouldRetain: () => false }, (error) =>
    failures.push(error),
  )
  const [first, second] = [`${directory}/1.wal`, `${directory}/2.wal`]
  // A directory cannot be unlinked.
  mkdirSync(first)
  writeFileSync(second, 'entries')
  for (const path of [first, second]) disk.discard(path)
  await disk.close()
  expect([disk.list(directory), existsSync(second), failures.length]).toEqual([[], true, 1])
  rmSync(first, { recursive: true })
  await disk.close()
  expect([nodeDisk.list(directory), failures.length]).toEqual([[], 1])
})
