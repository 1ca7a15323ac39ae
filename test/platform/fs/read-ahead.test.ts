// Goal: read-ahead returns the right bytes for any access pattern. Method: random and sequential
// reads compared with the file's content, and reads beyond its end.
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import fc from 'fast-check'
import { afterAll, expect, test } from 'vitest'
import { readAhead } from '../../../src/platform/fs/read-ahead.js'

const TMP = join(import.meta.dirname, '../../../.tmp')
mkdirSync(TMP, { recursive: true })
const directory = mkdtempSync(join(TMP, 'read-ahead-'))
const path = join(directory, 'file')
const content = Uint8Array.from({ length: 700_000 }, (_, at) => (at * 7 + (at >>> 8)) & 0xff)
writeFileSync(path, content)
const descriptor = openSync(path, 'r')
afterAll(() => {
  closeSync(descriptor)
  rmSync(directory, { recursive: true })
})
const open = () => readAhead(descriptor, { path, bytes: content.length })

test("sequential and random reads return the file's bytes", () => {
  const step = fc.tuple(fc.boolean(), fc.nat(content.length - 1), fc.nat(9000))
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const read = open()
      let end = 0
      const pieces = steps.map(([isNext, place, length]) => {
        const offset = isNext ? end : place
        end = Math.min(offset + length, content.length)
        return { offset, end, bytes: read(offset, end - offset) }
      })
      // Earlier results must not be overwritten by later reads.
      return pieces.every(
        ({ offset, end: to, bytes }) => Buffer.compare(bytes, content.subarray(offset, to)) === 0,
      )
    }),
    { numRuns: 200 },
  )
})

test('a transient read returns the right bytes, and overwrites no lasting result', () => {
  const step = fc.tuple(fc.boolean(), fc.nat(content.length - 1), fc.nat(200_000))
  fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      const read = open()
      const lasting = read(0, 5000)
      let end = 0
      for (const [isNext, place, length] of steps) {
        const offset = isNext ? end : place
        end = Math.min(offset + length, content.length)
        const bytes = read(offset, end - offset, true)
        expect(Buffer.compare(bytes, content.subarray(offset, end))).toBe(0)
      }
      expect(Buffer.compare(lasting, content.subarray(0, 5000))).toBe(0)
    }),
  )
})

test('a read beyond the end fails, also after sequential reads', () => {
  const read = open()
  expect(() => read(content.length - 5, 10)).toThrow('is cut off')
  read(content.length - 200, 100)
  expect(() => read(content.length - 100, 101)).toThrow('is cut off')
})
