// Goal: a snapshot stream is accepted only if it is complete and intact, however it is chunked.
// Method: one stream in chunks of every size, also truncated and with a changed byte.
import { createHash } from 'node:crypto'
import { expect, test } from 'vitest'
import { TrailingChecksum } from '../../../src/base/bytes/trailing-checksum.js'

const content = Buffer.from(Array.from({ length: 100 }, (_, at) => at))
const whole = Buffer.concat([content, createHash('sha256').update(content).digest()])

function matches(stream: Uint8Array, chunkBytes: number): boolean {
  const checksum = new TrailingChecksum(createHash('sha256'))
  for (let at = 0; at < stream.length; at += chunkBytes)
    checksum.add(stream.subarray(at, at + chunkBytes))
  return checksum.matches()
}

test('only the whole stream matches', () => {
  for (let size = 1; size <= whole.length; size++) {
    expect(matches(whole, size)).toBe(true)
    expect(matches(whole.subarray(0, size - 1), 40)).toBe(false)
    expect(matches(whole.with(size - 1, (whole[size - 1] ?? 0) ^ 1), 40)).toBe(false)
  }
})
