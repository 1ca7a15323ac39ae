// Goal: the number of event-loop iterations that a hash takes depends on its rows, and not on how
// many segments and buffers hold them, because a compaction waits for it. Method: count the tasks.
import { expect, test } from 'vitest'
import { RowBuffer } from '../../../src/store/backend/row-buffer.js'
import { StoredRowHasher } from '../../../src/store/backend/stored-row-hasher.js'

function hashInRuns(runCount: number) {
  const buffers = Array.from({ length: runCount }, () => new RowBuffer())
  for (let at = 0; at < 12_000; at++)
    buffers[Math.floor((at * runCount) / 12_000)]?.append(at + 2, 0, false, Uint8Array.of(at))
  const tasks: (() => void)[] = []
  const hashes: number[] = []
  const hasher = new StoredRowHasher([], buffers, (task) => tasks.push(task))
  hasher.hash({ seed: 0, selectedToMain: 0, toMain: 11_000 }, (hash) => hashes.push(hash))
  for (const task of tasks) task()
  return { hashes, stepCount: tasks.length }
}

test('many small runs take as few steps as one large run', () => {
  const whole = hashInRuns(1)
  expect(whole).toEqual({ hashes: [expect.any(Number)], stepCount: 3 })
  expect(hashInRuns(100)).toEqual(whole)
})
