import { expect, test } from 'vitest'
import { framed, MessageReader } from '../../../src/client/transport/message-reader.js'

const frameOf = (message: Uint8Array) => Buffer.concat(framed(message))
const messages = [Buffer.from('first'), Buffer.alloc(0), Buffer.alloc(3000, 7), Buffer.from('last')]
const whole = Buffer.concat(messages.map(frameOf))

test.each([
  1,
  2,
  5,
  7,
  1000,
  whole.length,
])('messages are reassembled from chunks of %i bytes', (size) => {
  const reader = new MessageReader(10_000)
  const read: Uint8Array[] = []
  for (let at = 0; at < whole.length; at += size)
    read.push(...reader.push(whole.subarray(at, at + size)))
  expect(read.map((message) => Buffer.from(message))).toEqual(messages)
  expect(reader.isInsideMessage).toBe(false)
})

test('a message does not retain its input buffer', () => {
  const [message] = new MessageReader(10).push(frameOf(Buffer.from('ab')))
  expect(message?.buffer.byteLength).toBe(2)
})

test('an oversized message is rejected before its body is read', () => {
  const read = () => new MessageReader(4).push(frameOf(Buffer.from('12345')).subarray(0, 5))
  expect(read).toThrow('grpc: received message larger than max (5 vs. 4)')
})

test('a compressed message is rejected', () => {
  const frame = frameOf(Buffer.from('x'))
  frame[0] = 1
  expect(() => new MessageReader(4).push(frame)).toThrow('the server sent a compressed message')
})
