// Goal: only the owner of spare space can write into it. Method: claim whole, partial and foreign buffers.
import { expect, test } from 'vitest'
import {
  allocatePadded,
  BACK_BYTES,
  claimPadding,
  FRONT_BYTES,
  PADDED_BYTES_MIN,
} from '../../src/wire/padded-buffer.js'

const PADDED_BYTES = FRONT_BYTES + PADDED_BYTES_MIN + BACK_BYTES

test('a small message gets no spare space', () => {
  const message = allocatePadded(PADDED_BYTES_MIN - 1)
  expect(message.buffer.byteLength).toBe(PADDED_BYTES_MIN - 1)
  expect(claimPadding(message)).toBeUndefined()
})

test('the spare space of a large message can be claimed once', () => {
  const message = allocatePadded(PADDED_BYTES_MIN)
  expect(claimPadding(message)?.length).toBe(PADDED_BYTES)
  expect(claimPadding(message)).toBeUndefined()
})

test('a view at another offset, or of another buffer, has no spare space', () => {
  const { buffer } = allocatePadded(PADDED_BYTES_MIN)
  expect(claimPadding(new Uint8Array(buffer, 0, PADDED_BYTES_MIN))).toBeUndefined()
  const foreign = new Uint8Array(new ArrayBuffer(PADDED_BYTES), FRONT_BYTES, PADDED_BYTES_MIN)
  expect(claimPadding(foreign)).toBeUndefined()
})
