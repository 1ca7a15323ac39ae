// Goal: a fast reader does not starve other connections, and still gets all its data. Method: a
// socket that accepts every write, and one stream with a megabyte to send.
import { expect, test } from 'vitest'
import { FlushQueue } from '../../../../src/net/http2/framing/flush-queue.js'
import { Sender, type SenderOptions } from '../../../../src/net/http2/framing/sender.js'
import { TrafficCounters } from '../../../../src/net/http2/framing/traffic-counters.js'

const ALL_BYTES = 1 << 20
const TURN_BYTES_MAX = ALL_BYTES / 2
const nextTurn = (): Promise<void> => new Promise((done) => setImmediate(done))

/** A fake socket that counts written bytes, and can be full. */
class Socket {
  bytes = 0
  destroyed = false
  writable = true
  writableLength = 0
  writableNeedDrain = false
  write(part: Uint8Array): boolean {
    this.bytes += part.length
    return true
  }
  cork(): void {}
  uncork(): void {}
}

function streaming(): { socket: Socket; sender: Sender } {
  const socket = new Socket()
  const sender = new Sender({
    socket: socket as unknown as SenderOptions['socket'],
    queue: new FlushQueue(),
    owner: { beforeFlush: () => undefined, onBacklog: () => undefined },
    outputBacklogBytesMax: ALL_BYTES,
    traffic: new TrafficCounters(),
  })
  sender.window = ALL_BYTES
  let left = ALL_BYTES
  sender.schedule({
    isBulk: false,
    sendQueued(bytesMax) {
      const length = Math.min(left, bytesMax)
      sender.frame(0, 0, 1, length)
      sender.payload(new Uint8Array(length), 0, length)
      sender.flushIfLarge()
      left -= length
      return left > 0
    },
  })
  return { socket, sender }
}

test('a megabyte is written over several event-loop iterations', async () => {
  const { socket, sender } = streaming()
  sender.pump()
  expect(socket.bytes).toBeGreaterThan(0)
  for (let turns = 0; socket.bytes < ALL_BYTES; turns++) {
    const before = socket.bytes
    await nextTurn()
    expect(socket.bytes - before).toBeLessThan(TURN_BYTES_MAX)
    expect(turns).toBeLessThan(10)
  }
})

test('a full socket resumes on its drain event', async () => {
  const { socket, sender } = streaming()
  sender.pump()
  const { bytes } = socket
  socket.writableNeedDrain = true
  await nextTurn()
  expect(socket.bytes).toBe(bytes)
  socket.writableNeedDrain = false
  sender.onDrain()
  expect(socket.bytes).toBeGreaterThan(bytes)
})

test('a drain event does not bypass the write quantum', async () => {
  const { socket, sender } = streaming()
  sender.pump()
  const { bytes } = socket
  sender.onDrain()
  expect(socket.bytes).toBe(bytes)
  await nextTurn()
  expect(socket.bytes).toBeGreaterThan(bytes)
})
