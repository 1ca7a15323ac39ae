// Goal: the incremental JSON parser accepts, rejects and returns the same as JSON.parse. Method:
// random documents with long, repeated and unusual strings, intact and with one byte changed,
// in chunks of several sizes that share one buffer.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { JsonReader } from '../../../src/base/format/json-reader.js'
import { runAtOnce } from '../../../src/base/scheduling/sliced-work.js'

const encoder = new TextEncoder()

const PIECES = ['"', '\\', ':', ' ', '0', '\u0000', 'é', '😀', '\ud800', '\ufeff', 'x'.repeat(130)]
const SHARED = ['y'.repeat(1100), `${'y'.repeat(1099)}z`, '__proto__']
const text = fc.oneof(
  fc.array(fc.constantFrom(...PIECES), { maxLength: 5 }).map((pieces) => pieces.join('')),
  fc.constantFrom(...SHARED),
)
const { value: json } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    text,
    fc.constantFrom(null, 7, -1.5e-9, true),
    fc.array(tie('value'), { maxLength: 4 }),
    fc.array(fc.tuple(text, tie('value')), { maxLength: 4 }).map(Object.fromEntries),
  ),
}))

function outcomeOf(parse: () => unknown): string {
  try {
    return JSON.stringify(parse())
  } catch (error) {
    return error instanceof SyntaxError ? 'refused' : String(error)
  }
}

function* inChunks(bytes: Uint8Array, size: number): Generator<Uint8Array> {
  const buffer = new Uint8Array(size)
  for (let at = 0; at < bytes.length; at += size) {
    const chunk = bytes.subarray(at, at + size)
    buffer.set(chunk)
    yield buffer.subarray(0, chunk.length)
  }
}

function parse(bytes: Uint8Array, chunkBytes: number): unknown {
  const reader = new JsonReader(inChunks(bytes, chunkBytes))
  const value = runAtOnce(reader.value())
  reader.end()
  return value
}

function expectSame(bytes: Uint8Array): void {
  const whole = outcomeOf(() => JSON.parse(new TextDecoder().decode(bytes)))
  for (const size of [1, 7, 4096]) expect(outcomeOf(() => parse(bytes, size))).toBe(whole)
}

test('any document is read as JSON.parse reads it', () => {
  fc.assert(
    fc.property(json, fc.constantFrom('', ' \n'), (value, space) => {
      expectSame(encoder.encode(JSON.stringify(value).replaceAll('":', `"${space}:`)))
    }),
    { numRuns: 1000 },
  )
})

test('a truncated or corrupt document gives the same result as with JSON.parse', () => {
  const byte = fc.constantFrom(0, 0x22, 0x2c, 0x7d, 0x3a, 0x5c, 0xc3, 0xff)
  fc.assert(
    fc.property(json, fc.nat(), byte, (value, place, other) => {
      const bytes = encoder.encode(JSON.stringify(value))
      expectSame(bytes.subarray(0, place % bytes.length))
      bytes[place % bytes.length] = other
      expectSame(bytes)
    }),
    { numRuns: 1000 },
  )
})

test('long values that contain or end with escapes are read as JSON.parse reads them', () => {
  const long = 'x'.repeat(200)
  for (const end of ['"', '\\', '\\"', '\\\\'])
    expectSame(encoder.encode(JSON.stringify([long + end, `"${long}`, '\u00000', long])))
})

test('deep nesting is rejected before it overflows the stack', () => {
  expect(() => parse(encoder.encode('['.repeat(100_000)), 4096)).toThrow('nested too deeply')
})
