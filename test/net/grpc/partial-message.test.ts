import { expect, test } from 'vitest'
import { DEFAULT_GRPC_LIMITS } from '../../../src/net/grpc/limits.js'
import { PartialMessage } from '../../../src/net/grpc/partial-message.js'

class Account {
  bytes = 0
  tryCharge(bytes: number): boolean {
    this.bytes += bytes
    return true
  }
  release(bytes: number): void {
    this.bytes -= bytes
  }
}

const bytesOf = (length: number, ...body: number[]): Uint8Array =>
  Uint8Array.of(0, length >>> 24, length >>> 16, length >>> 8, length, ...body)

test('a message consumes only its own bytes', () => {
  const budget = new Account()
  const message = new PartialMessage(DEFAULT_GRPC_LIMITS, budget)
  const bytes = bytesOf(3, 7, 8, 9, 1, 2)
  expect(message.take(bytes, 0, 4)).toBe(4)
  expect(message.take(bytes, 4, 6)).toBe(6)
  expect(message.isComplete).toBe(false)
  expect(message.take(bytes, 6, bytes.length)).toBe(8)
  expect(message.isComplete).toBe(true)
  expect([...message.body]).toEqual([7, 8, 9])
  message.release()
  expect(budget.bytes).toBe(0)
})

test('a length prefix alone reserves no memory, and an oversized one fails the call', () => {
  const budget = new Account()
  const limits = { ...DEFAULT_GRPC_LIMITS, receiveBytesMax: 1_000_000 }
  const message = new PartialMessage(limits, budget)
  expect(message.take(bytesOf(1_000_000), 0, 5)).toBe(5)
  expect(budget.bytes).toBe(0)
  expect(new PartialMessage(limits, budget).take(bytesOf(1_000_001), 0, 5)).toEqual({
    status: 8,
    message: 'grpc: received message larger than max (1000001 vs. 1000000)',
  })
})

test('the full buffer is allocated once a sixteenth of the message has arrived', () => {
  const budget = new Account()
  const message = new PartialMessage(DEFAULT_GRPC_LIMITS, budget)
  const length = 131_100
  message.take(bytesOf(length), 0, 5)
  message.take(new Uint8Array(8200).fill(7), 0, 8200)
  expect(budget.bytes).toBe(length)
  const { buffer } = message.body
  expect(message.take(new Uint8Array(length), 0, length)).toBe(length - 8200)
  expect(message.isComplete).toBe(true)
  expect(message.body.buffer).toBe(buffer)
  expect([message.body[8199], message.body.length]).toEqual([7, length])
  message.release()
  expect(budget.bytes).toBe(0)
})
