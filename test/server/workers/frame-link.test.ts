// Goal: frames arrive complete and in order for any frame and ring buffer size, and the other side
// is woken once per event-loop iteration. Method: two ends in one thread, over ring buffers much
// smaller than the data.
import { expect, onTestFinished, test, vi } from 'vitest'
import { ALLOWANCE_MS } from '../../../src/base/scheduling/iteration-budget.js'
import { RingReader, RingWriter, ringMemory } from '../../../src/server/workers/ring-buffer.js'
import { sendResponse } from '../../../src/server/workers/stream-responses.js'
import { until } from '../../support/until.js'
import { linkPair } from './link-pair.js'

const none = (): void => undefined

test('a ring buffer wraps around, and supports partial reads and writes', () => {
  const memory = ringMemory(8)
  const [writer, reader] = [new RingWriter(memory), new RingReader(memory)]
  const read = (bytesMax: number): number[] => {
    const target = Buffer.alloc(bytesMax)
    return [...target.subarray(0, reader.read(target))]
  }
  expect(read(100)).toEqual([])
  expect(writer.write(Uint8Array.of(1, 2, 3, 4, 5, 6), 0, 6)).toBe(6)
  expect(read(4)).toEqual([1, 2, 3, 4])
  expect(writer.write(Uint8Array.of(7, 8, 9, 10, 11, 12, 13), 0, 7)).toBe(6)
  expect(reader.peek(5)).toBe(10)
  expect(read(100)).toEqual([5, 6, 7, 8, 9, 10, 11, 12])
  expect([reader.sleep(1), writer.shouldWakeReader(), writer.shouldWakeReader()]).toEqual([
    true,
    true,
    false,
  ])
  writer.write(Uint8Array.of(1), 0, 1)
  expect([reader.sleep(1), reader.sleep(2)]).toEqual([false, true])
})

test('frames of all sizes pass through a 64-byte ring buffer', async () => {
  const seen: string[] = []
  const { thread, rings } = linkPair(
    {
      thread: none,
      member: ({ kind, tag, flags, id, number }, bytes, start, end) => {
        const sum = bytes.subarray(start, end).reduce((total, byte) => total + byte, 0)
        seen.push([kind, tag, flags, id, number, end - start, sum].join(' '))
      },
    },
    64,
  )
  const expected: string[] = []
  for (let size = 0; size < 200; size += 3) {
    const writer = thread.begin(1, 2, size, 0xffff_fff0 + 1, 3)
    writer.raw(new Uint8Array(size).fill(2))
    thread.end()
    thread.begin(9, 9, 9)
    thread.abort()
    expected.push([1, 2, 3, size, 0xffff_fff1, size, size * 2].join(' '))
  }
  expect(rings.member).toBe(0)
  await until(() => seen.length === expected.length)
  expect(seen).toEqual(expected)
  expect(thread.waitingBytes).toBe(0)
})

test('a response shared by many calls is written once, followed by their slots', async () => {
  const seen: unknown[] = []
  const { member, rings } = linkPair({
    member: none,
    thread: ({ number }, bytes, start, end) => seen.push([number, [...bytes.subarray(start, end)]]),
  })
  const shared = [Uint8Array.of(1), Uint8Array.of(2, 3)]
  sendResponse(member, 7, shared, true)
  sendResponse(member, 300, shared, false)
  sendResponse(member, 9, [Uint8Array.of(4)], false)
  member.send(5, 1)
  await until(() => seen.length === 3)
  expect(seen).toEqual([
    [3, [1, 2, 3, 7, 0, 0, 128, 44, 1, 0, 0]],
    [1, [4, 9, 0, 0, 0]],
    [0, []],
  ])
  expect(rings.thread).toBe(1)
})

test('slow frames of one batch are spread over event-loop iterations, in order', async () => {
  const seen: (number | 'iteration')[] = []
  const now = vi
    .spyOn(performance, 'now')
    .mockImplementation(() => 0.75 * ALLOWANCE_MS.newInput * seen.length)
  onTestFinished(() => now.mockRestore())
  const { thread } = linkPair({
    thread: none,
    member: ({ id }) => {
      seen.push(id)
      if (id === 1) setImmediate(() => seen.push('iteration'))
    },
  })
  for (let id = 1; id <= 4; id++) {
    thread.begin(1, 0, id)
    thread.end()
  }
  await until(() => seen.length === 5)
  expect(seen).toEqual([1, 2, 'iteration', 3, 4])
})
