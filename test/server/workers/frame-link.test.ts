// Goal: frames arrive complete and in order for any frame and ring buffer size, and the other side
// is woken once per event-loop iteration. Method: two ends in one thread, over ring buffers much
// smaller than the data.
import { expect, test } from 'vitest'
import { RingReader, RingWriter, ringMemory } from '../../../src/server/workers/ring-buffer.js'
import { until } from '../../support/until.js'
import { linkPair } from './link-pair.js'

const none = (): void => undefined

test('a ring buffer wraps around, and supports partial reads and writes', () => {
  const memory = ringMemory(8)
  const [writer, reader] = [new RingWriter(memory), new RingReader(memory)]
  expect(reader.read(100)).toBeUndefined()
  expect(writer.write(Uint8Array.of(1, 2, 3, 4, 5, 6), 0, 6)).toBe(6)
  expect([...(reader.read(4) ?? [])]).toEqual([1, 2, 3, 4])
  expect(writer.write(Uint8Array.of(7, 8, 9, 10, 11, 12, 13), 0, 7)).toBe(6)
  expect([...(reader.read(100) ?? [])]).toEqual([5, 6, 7, 8, 9, 10, 11, 12])
  expect([reader.sleep(), writer.shouldWakeReader(), writer.shouldWakeReader()]).toEqual([
    true,
    true,
    false,
  ])
  writer.write(Uint8Array.of(1), 0, 1)
  expect(reader.sleep()).toBe(false)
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

test('a payload shared by many calls is written once, followed by their ids', async () => {
  const seen: unknown[] = []
  const { member, rings } = linkPair({
    member: none,
    thread: ({ kind, number }, bytes, start, end) =>
      seen.push([kind, number, [...bytes.subarray(start, end)]]),
  })
  const shared = [Uint8Array.of(1), Uint8Array.of(2, 3)]
  expect(member.sendShared(2, 7, shared)).toBe(3)
  member.sendShared(2, 300, shared)
  member.sendShared(2, 9, [Uint8Array.of(4)])
  member.send(5, 1)
  await until(() => seen.length === 3)
  expect(seen).toEqual([
    [2, 3, [1, 2, 3, 7, 0, 0, 0, 44, 1, 0, 0]],
    [2, 1, [4, 9, 0, 0, 0]],
    [5, 0, []],
  ])
  expect(rings.thread).toBe(1)
})
