// Goal: checksums equal those in etcd's files. Method: published test vectors, and a bitwise
// reference implementation on random bytes.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { crc32c } from '../../../src/base/bytes/crc32c.js'

function bitwise(bytes: Uint8Array): number {
  let crc = 0xffffffff
  for (const byte of bytes) {
    crc ^= byte
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1
  }
  return (crc ^ 0xffffffff) >>> 0
}

describe('crc32c', () => {
  test('has the values of RFC 3720', () => {
    expect(crc32c(new TextEncoder().encode('123456789'))).toBe(0xe3069283)
    expect(crc32c(new Uint8Array(32))).toBe(0x8a9136aa)
    expect(crc32c(new Uint8Array(32).fill(0xff))).toBe(0x62a8ab43)
  })

  test('equals the bitwise implementation for any range', () => {
    fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 300, size: 'max' }),
        fc.nat(300),
        fc.nat(300),
        (bytes, a, b) => {
          const [start, end] = [
            Math.min(a, b, bytes.length),
            Math.min(Math.max(a, b), bytes.length),
          ]
          expect(crc32c(bytes, start, end)).toBe(bitwise(bytes.subarray(start, end)))
        },
      ),
    )
  })

  test('sees changes to the input, at any buffer offset', () => {
    const buffer = new ArrayBuffer(3 * 1024 * 1024)
    for (const offset of [0, 1, 7, 2 * 1024 * 1024]) {
      for (const length of [200, 1024 * 1024, buffer.byteLength - offset]) {
        const bytes = new Uint8Array(buffer, offset, Math.min(length, buffer.byteLength - offset))
        for (let turn = 0; turn < 2; turn++) {
          bytes[100] = offset + turn + 1
          expect(crc32c(bytes, 3, 150)).toBe(bitwise(bytes.subarray(3, 150)))
        }
      }
    }
  })

  test('continues from a previous checksum', () => {
    fc.assert(
      fc.property(fc.uint8Array(), fc.uint8Array(), (head, tail) => {
        const whole = new Uint8Array([...head, ...tail])
        expect(crc32c(tail, 0, tail.length, crc32c(head))).toBe(crc32c(whole))
      }),
    )
  })
})
