// Goal: a record is encoded completely wherever the buffer ends. Method: buffers of every small
// size, compared with the record codec.
import { expect, test } from 'vitest'
import { crc32c } from '../../../src/base/bytes/crc32c.js'
import { RecordEncoder } from '../../../src/store/wal/record-encoder.js'
import { Writer } from '../../../src/wire/writer.js'
import { frameOf } from './segment-bytes.js'

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

test.each([0, 1, 127, 128, 16_384])('a record of %i bytes grows a buffer of any size', (bytes) => {
  const data = new Uint8Array(bytes).fill(7)
  const crc = crc32c(data, 0, bytes, 5)
  const expected = hex(frameOf({ type: 1, crc, data }))
  for (let size = 1; size < 48; size++) {
    const out = new Writer(size)
    const encoder = new RecordEncoder(5)
    expect(encoder.metadata(out, data)).toBe(out.position)
    expect([hex(out.view()), encoder.crc]).toEqual([expected, crc])
  }
})

test.each([
  0, 0x80, 0xffff_ffff,
])('a segment starts with a CRC record of %i without data', (crc) => {
  const expected = hex(frameOf({ type: 4, crc }))
  for (let size = 1; size < 24; size++) {
    const out = new Writer(size)
    expect(new RecordEncoder(crc).chain(out)).toBe(out.position)
    expect(hex(out.view())).toBe(expected)
  }
})
