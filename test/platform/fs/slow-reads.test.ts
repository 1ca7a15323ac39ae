// Goal: once reads have blocked an event-loop iteration, segments are read in the thread pool.
// Method: real files, and a clock on which every synchronous read is slow.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { SegmentDirectory } from '../../../src/platform/fs/segment-directory.js'

test('slow reads spend the budget of one iteration, and further reads share two threads', async () => {
  mkdirSync('.tmp', { recursive: true })
  const path = mkdtempSync('.tmp/slow-reads-')
  onTestFinished(() => rmSync(path, { recursive: true }))
  const files = new SegmentDirectory(path)
  await new Promise((done) => files.create(1, done))
  writeFileSync(files.pathOf(1), 'abcdefg')
  const spanAt = (offset: number) => ({ id: 1, offset, length: 2 })
  let nowMs = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 15))
  const spent = [0, 2].map((offset) => files.readSync(spanAt(offset)) && files.isReadBudgetSpent)
  clock.mockRestore()
  expect(spent).toEqual([false, true])
  const read = vi.spyOn(files, 'read')
  const results = [[0, 4], [2], [4, 6, 0]].map(
    (offsets) =>
      new Promise((resolve) =>
        files.readMany(offsets.map(spanAt), (failure, bytes) =>
          resolve(failure ?? Buffer.from(bytes).toString()),
        ),
      ),
  )
  expect(read).toHaveBeenCalledTimes(2)
  expect(await Promise.all(results)).toEqual(['abef', 'cd', 'efg'])
  await new Promise(setImmediate)
  expect(files.isReadBudgetSpent).toBe(false)
  await files.close()
})
