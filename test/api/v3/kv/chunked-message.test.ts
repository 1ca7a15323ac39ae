// Goal: a chunked message never sends another number of bytes than it has announced. Method: a
// source whose length is wrong, on an event loop that the test runs.
import { expect, test } from 'vitest'
import { ChunkedMessage } from '../../../../src/api/v3/kv/chunked-message.js'
import { SendSlots } from '../../../../src/api/v3/kv/send-slots.js'
import type { ChunkedResponse } from '../../../../src/ports/rpc.js'

/** Sends a message whose source announces 10 bytes, and returns the sizes of its chunks. */
function send(sourceBytes: number): number[] {
  const tasks: (() => void)[] = []
  const soon = (task: () => void): void => void tasks.push(task)
  const slots = new SendSlots(2, () => undefined, {
    soon,
    next: soon,
    later: () => () => undefined,
  })
  const unsent = [new Uint8Array(sourceBytes)]
  const source: ChunkedResponse = {
    length: 10,
    next: (done) => soon(() => done(unsent.splice(0))),
    close: () => undefined,
  }
  const message = new ChunkedMessage([source], { slots, client: 'client', header: undefined })
  const sizes: number[] = []
  const onChunk: Parameters<ChunkedResponse['next']>[0] = (parts) => {
    if ('status' in parts || parts.length === 0) return
    sizes.push(...parts.map(({ length }) => length))
    message.next(onChunk)
  }
  message.next(onChunk)
  for (const task of tasks) task()
  return sizes
}

test('a message with its announced length is sent', () => {
  expect(send(10)).toEqual([10])
})

test.each([9, 11])('a message with %i of 10 announced bytes violates an invariant', (bytes) => {
  expect(() => send(bytes)).toThrow('a chunked message sends exactly its announced length')
})
