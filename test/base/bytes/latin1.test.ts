// Goal: latin1 strings represent bytes losslessly and in the same order. Method: compare with
// Buffer.
import fc from 'fast-check'
import { afterAll, describe, expect, test } from 'vitest'
import {
  bytesFromLatin1,
  latin1FromBytes,
  latin1FromRange,
  useLatin1Decoder,
  useLatin1Encoder,
} from '../../../src/base/bytes/latin1.js'
import { installNativeLatin1 } from '../../../src/platform/native-latin1.js'

describe('latin1 strings', () => {
  // Later test files in this worker share the codec, so leave one that handles any length.
  afterAll(installNativeLatin1)

  test('hold every byte, also of long input, before a native decoder is set', () => {
    for (const length of [0, 1, 4096, 4097, 10_000]) {
      const bytes = new Uint8Array(length).map((_, at) => at)
      expect(latin1FromBytes(bytes)).toBe(Buffer.from(bytes).toString('latin1'))
      expect(Buffer.compare(bytesFromLatin1(latin1FromBytes(bytes)), bytes)).toBe(0)
    }
  })

  test('sort in the order of their bytes', () => {
    const bytes = fc.uint8Array({ maxLength: 6 })
    fc.assert(
      fc.property(bytes, bytes, (a, b) => {
        const [left, right] = [latin1FromBytes(a), latin1FromBytes(b)]
        expect(left < right ? -1 : left > right ? 1 : 0).toBe(Buffer.compare(a, b))
      }),
    )
  })

  test('are decoded by the installed native decoder', () => {
    useLatin1Decoder(() => 'native')
    expect(latin1FromBytes(new Uint8Array(3))).toBe('native')
  })

  test('are decoded from parts of a buffer', () => {
    installNativeLatin1()
    const { buffer } = Uint8Array.of(0, 0x80, 0xff, 97)
    const parts = [0, 1, 2].map((start) => latin1FromRange(buffer, start, start * 2))
    expect(parts).toEqual(['', '\x80', '\xffa'])
  })

  test('are written by the native encoder when they are long', () => {
    const lengths: number[] = []
    useLatin1Encoder((text) => lengths.push(text.length))
    for (const length of [10, 23, 24, 100_000]) bytesFromLatin1('x'.repeat(length))
    expect(lengths).toEqual([24, 100_000])
    installNativeLatin1()
    const bytes = new Uint8Array(100_000).map((_, at) => at)
    expect(Buffer.compare(bytesFromLatin1(latin1FromBytes(bytes)), bytes)).toBe(0)
  })
})
