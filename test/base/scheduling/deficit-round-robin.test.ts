// Goal: flows get equal numbers of bytes, and the counters stay exact. Method: the order in which
// items leave. The item 'a30' belongs to flow a and has 30 bytes.
import { describe, expect, test } from 'vitest'
import { DeficitRoundRobin } from '../../../src/base/scheduling/deficit-round-robin.js'
import { FifoQueue } from '../../../src/base/scheduling/fifo-queue.js'

const bytesOf = (item: string) => Number(item.slice(1))
const createFifo = () => new FifoQueue(bytesOf)
const createFair = () =>
  new DeficitRoundRobin({
    quantumBytes: 10,
    bytesOf,
    keyOf: (item: string) => item.charAt(0),
    createQueue: createFifo,
  })
type Queue = ReturnType<typeof createFifo | typeof createFair>

function fill<Kind extends Queue>(queue: Kind, items: string) {
  for (const item of items.split(' ')) queue.add(item)
  return queue
}

function drain(queue: Queue) {
  const order = Array.from({ length: queue.count }, () => {
    const next = queue.peek()
    expect(queue.shift()).toBe(next)
    return next
  })
  expect([queue.count, queue.bytes]).toEqual([0, 0])
  expect([queue.peek(), queue.shift()]).toEqual([undefined, undefined])
  return order.join(' ')
}

describe('FifoQueue', () => {
  test('keeps the order and the size when additions and removals alternate', () => {
    const queue = fill(createFifo(), 'a1 a2 a3')
    expect(queue.shift()).toBe('a1')
    queue.add('a4')
    expect([queue.count, queue.bytes, queue.bytesBefore()]).toEqual([3, 9, 9])
    expect(drain(queue)).toBe('a2 a3 a4')
  })

  test('takeAll returns the remaining items, oldest first', () => {
    const queue = fill(createFifo(), 'a1 a2 a3')
    queue.shift()
    expect(fill(queue, 'a4 a5').takeAll()).toEqual(['a2', 'a3', 'a4', 'a5'])
    expect(drain(queue)).toBe('')
  })
})

describe('DeficitRoundRobin', () => {
  test.each([
    ['items of one quantum alternate', 'a10 a10 b10 b10', 'a10 b10 a10 b10'],
    ['small items share a quantum', 'a5 a5 a4 b10 b9', 'a5 a5 b10 a4 b9'],
    ['a large item waits for its quanta', 'a30 b10 b10 b10', 'b10 b10 a30 b10'],
    ['an unused deficit carries over', 'a6 a7 a7 b10 b10 b10', 'a6 b10 a7 a7 b10 b10'],
  ])('%s', (_, items, order) => {
    expect(drain(fill(createFair(), items))).toBe(order)
  })

  test('a flow that was empty starts again with one quantum', () => {
    const queue = fill(createFair(), 'a10')
    drain(queue)
    expect(drain(fill(queue, 'a10 a10 b10'))).toBe('a10 b10 a10')
  })

  test("bytesBefore counts only the item's own flow", () => {
    const queue = fill(createFair(), 'a1 a2 b4')
    expect(['a9', 'b9', 'c9'].map((item) => queue.bytesBefore(item))).toEqual([3, 4, 0])
    expect([queue.count, queue.bytes]).toEqual([3, 7])
  })

  test('retain updates the counters, and removes the flows that become empty', () => {
    const queue = fill(createFair(), 'a1 a2 a4 b1 c8')
    queue.retain((item) => bytesOf(item) > 1)
    expect([queue.count, queue.bytes, queue.bytesBefore('a1')]).toEqual([3, 14, 6])
    expect(drain(fill(queue, 'b3'))).toBe('a2 a4 c8 b3')
  })
})
