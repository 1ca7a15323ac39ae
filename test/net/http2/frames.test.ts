/**
 * Tests that frames are parsed the same for any chunking of the input, and the per-connection
 * caches.
 */
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { FlushQueue } from '../../../src/net/http2/framing/flush-queue.js'
import { FrameReader } from '../../../src/net/http2/framing/frame-reader.js'
import { FRAME_BYTES_MAX, PREFACE } from '../../../src/net/http2/protocol.js'
import { ClosedStreams } from '../../../src/net/http2/server/closed-streams.js'
import { HeaderBlockCache } from '../../../src/net/http2/server/header-block-cache.js'
import { frame } from './raw-client.js'

interface Seen {
  readonly type: number
  readonly flags: number
  readonly id: number
  readonly payload: string
}

function read(chunks: readonly Uint8Array[]): {
  frames: Seen[]
  reader: FrameReader
  bad: string[]
} {
  const frames: Seen[] = []
  const bad: string[] = []
  const reader = new FrameReader({
    onFrame: (type, flags, id, bytes, start, end) => {
      const payload = Buffer.from(bytes.subarray(start, end)).toString('hex')
      frames.push({ type, flags, id, payload })
    },
    onFrameTooLarge: (type, id, length) => bad.push(`too large ${type} ${id} ${length}`),
    onBadPreface: () => bad.push('preface'),
  })
  for (const chunk of chunks) reader.push(chunk)
  return { frames, reader, bad }
}

const anyFrame = fc.record({
  type: fc.nat({ max: 255 }),
  flags: fc.nat({ max: 255 }),
  id: fc.nat({ max: 0x7fff_ffff }),
  payload: fc.uint8Array({ maxLength: 400 }),
})

describe('frames', () => {
  test('of a reused chunk, only full DATA frames are valid for the call alone', () => {
    const anySize = fc.constantFrom(0, 5, FRAME_BYTES_MAX - 1, FRAME_BYTES_MAX, FRAME_BYTES_MAX)
    const anyKind = fc.tuple(fc.constantFrom(0, 0, 1), fc.constantFrom(0, 1, 8), anySize)
    const anyChunk = fc.oneof(fc.integer({ min: 1, max: 12 }), fc.integer({ min: 1, max: 50_000 }))
    const anyChunks = fc.array(anyChunk, { maxLength: 12 })
    fc.assert(
      fc.property(
        fc.array(anyKind, { maxLength: 8 }),
        anyChunks,
        fc.func(fc.boolean()),
        (kinds, sizes, draw) => {
          const payloads = kinds.map(([, , size], at) => Buffer.alloc(size, `frame ${at}`))
          const input = Buffer.concat(
            kinds.map(([type, flags], at) => frame(type, flags, 1, payloads[at])),
          )
          const kept: Uint8Array[] = []
          const reader = new FrameReader({
            onFrame: (type, flags, _, bytes, start, end) => {
              const isBorrowed = type === 0 && flags !== 8 && end - start === FRAME_BYTES_MAX
              kept.push(isBorrowed ? bytes.slice(start, end) : bytes.subarray(start, end))
            },
            onFrameTooLarge: () => expect.unreachable(),
            onBadPreface: () => expect.unreachable(),
            shouldYield: () => draw(kept.length),
          })
          reader.push(PREFACE)
          let at = 0
          for (const size of [...sizes, input.length]) {
            const chunk = new Uint8Array(input.subarray(at, at + size))
            at += size
            reader.pushBorrowed(chunk)
            chunk.fill(0xee)
            if (draw(at)) reader.resume()
          }
          while (reader.hasYielded) reader.resume()
          expect(payloads.map((payload, n) => payload.equals(kept[n] as Uint8Array))).not.toContain(
            false,
          )
          expect([kept.length, reader.isInsideFrame]).toEqual([kinds.length, false])
        },
      ),
    )
  })

  test('any chunking gives the same frames', () => {
    fc.assert(
      fc.property(
        fc.array(anyFrame, { maxLength: 8 }),
        fc.array(fc.nat({ max: 200 }), { maxLength: 60 }),
        (frames, cuts) => {
          const bytes = Buffer.concat([
            PREFACE,
            ...frames.map(({ type, flags, id, payload }) => frame(type, flags, id, payload)),
          ])
          const chunks: Uint8Array[] = []
          let at = 0
          for (const size of cuts) {
            chunks.push(bytes.subarray(at, at + size))
            at = Math.min(at + size, bytes.length)
          }
          chunks.push(bytes.subarray(at))
          const { frames: seen, reader } = read(chunks)
          expect(seen).toEqual(
            frames.map(({ payload, ...rest }) => ({
              ...rest,
              payload: Buffer.from(payload).toString('hex'),
            })),
          )
          expect(reader.isInsideFrame).toBe(false)
        },
      ),
      { numRuns: 300 },
    )
  })

  test('are parsed byte by byte, and from input truncated at any offset', () => {
    const bytes = Buffer.concat([
      PREFACE,
      frame(0, 1, 3, '010203'),
      frame(4, 0, 0),
      frame(6, 1, 0, 'ff'),
    ])
    const whole = read([bytes]).frames
    expect(whole).toHaveLength(3)
    expect(read([...bytes].map((byte) => Uint8Array.of(byte))).frames).toEqual(whole)
    for (let end = 0; end < bytes.length; end++) {
      const { frames, reader } = read([bytes.subarray(0, end)])
      expect(whole.slice(0, frames.length)).toEqual(frames)
      const isBetween = [PREFACE.length, PREFACE.length + 12, PREFACE.length + 21].includes(end)
      expect(reader.isInsideFrame).toBe(end > PREFACE.length && !isBetween)
    }
  })

  test('an oversized frame or an invalid preface stops the reader', () => {
    const large = Buffer.from('004001000000000005', 'hex')
    const rest = frame(6, 0, 0)
    for (const chunks of [
      [PREFACE, Buffer.concat([large, rest])],
      [PREFACE, large.subarray(0, 4), large.subarray(4), rest],
    ]) {
      const { bad, frames } = read(chunks)
      expect(bad).toEqual(['too large 0 5 16385'])
      expect(frames).toEqual([])
    }
    expect(read([Buffer.from('PRI * HTTP/1.1\r\n'), rest]).bad).toEqual(['preface'])
  })
})

describe('caches and queues', () => {
  test('a cached header block is found only under the same table generation', () => {
    const cache = new HeaderBlockCache<string>()
    const block = Uint8Array.of(9, 0x82, 0x86, 0xbe, 9)
    cache.put(block, 1, 4, { generation: 5, value: 'known' })
    expect(cache.get(block, 1, 4, 5)).toBe('known')
    expect(cache.get(block, 1, 4, 6)).toBeUndefined()
    expect(cache.get(Uint8Array.of(0x82, 0x86, 0xbf), 0, 3, 5)).toBeUndefined()
    block.fill(0)
    expect(cache.get(Uint8Array.of(0x82, 0x86, 0xbe), 0, 3, 5)).toBe('known')
  })

  test('large header blocks are not cached', () => {
    const cache = new HeaderBlockCache<string>()
    cache.put(new Uint8Array(600), 0, 600, { generation: 1, value: 'large' })
    expect(cache.get(new Uint8Array(600), 0, 600, 1)).toBeUndefined()
  })

  test('recently closed streams are remembered as ended or reset', () => {
    const closed = new ClosedStreams()
    expect(closed.find(1)).toBeUndefined()
    for (let id = 1; id < 200; id += 2) closed.add(id, id % 3 === 0)
    expect(closed.find(199)).toBe('ended')
    expect(closed.find(195)).toBe('reset')
    expect(closed.find(1)).toBeUndefined()
    expect(closed.find(3)).toBe('reset')
  })

  test('each connection is flushed once, in a microtask or on request', async () => {
    const queue = new FlushQueue()
    const flushed: string[] = []
    const connection = (name: string) => ({ flush: () => flushed.push(name) })
    queue.add(connection('a'))
    queue.add(connection('b'))
    queue.flush()
    expect(flushed).toEqual(['a', 'b'])
    queue.add(connection('c'))
    expect(flushed).toEqual(['a', 'b'])
    await Promise.resolve()
    expect(flushed).toEqual(['a', 'b', 'c'])
  })
})
