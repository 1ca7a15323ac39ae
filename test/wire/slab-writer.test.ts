// Goal: a chunk keeps its bytes despite later writes. Method: chunks of random sizes, compared with
// their input.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { SlabWriter } from '../../src/wire/slab-writer.js'

test('chunks keep their content after later writes', () => {
  const sizes = fc.array(
    fc.oneof(fc.nat(300), fc.integer({ min: 16_000, max: 17_000 }), fc.constant(70_000)),
    { maxLength: 60 },
  )
  fc.assert(
    fc.property(sizes, fc.nat(40), (lengths, missing) => {
      const pieces = new SlabWriter()
      const written = lengths.map((length, at) => {
        const bytes = new Uint8Array(length).fill(at + 1)
        // An underestimated size costs only a copy.
        pieces.begin(Math.max(0, length - missing)).raw(bytes)
        return { bytes, piece: pieces.end() }
      })
      for (const { bytes, piece } of written) expect(Buffer.compare(piece, bytes)).toBe(0)
    }),
    { numRuns: 100 },
  )
})

test('small chunks share a slab, and a large one has its own buffer', () => {
  const pieces = new SlabWriter()
  const pieceOf = (length: number): Uint8Array => {
    pieces.begin(length).raw(new Uint8Array(length))
    return pieces.end()
  }
  const [first, large, second] = [pieceOf(100), pieceOf(17_000), pieceOf(100)]
  expect(second.buffer).toBe(first.buffer)
  expect(second.byteOffset).toBe(100)
  expect(large.buffer.byteLength).toBe(17_000)
})
