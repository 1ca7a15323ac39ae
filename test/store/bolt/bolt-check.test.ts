// Goal: corruption in a database is reported with its page, as by bbolt's check, and never makes
// the reader crash or hang. Method: a generated file with two-level trees, a freelist and a small
// bucket; targeted corruptions checked against bbolt's messages, and thousands of truncated,
// mutated or random files.
import fc from 'fast-check'
import { beforeAll, expect, test } from 'vitest'
import { checkDatabase } from '../../../src/store/bolt/bolt-check.js'
import { type BoltEntry, BoltFile, BoltFileError } from '../../../src/store/bolt/bolt-file.js'
import { planDatabase } from '../../../src/store/bolt/database-writer.js'
import { boltImage } from './bolt-image.js'

const PAGE = 4096
/** The number of randomly corrupted files. */
const RUNS = Number(process.env.BOLT_FUZZ_RUNS ?? 1000)
const HEADER = 16
const ELEMENT = 16
const FREELIST_PAGE = 2
const FIRST_LEAF = 4

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)
const row = (key: string, value: string): BoltEntry => ({
  key: bytesOf(key),
  value: bytesOf(value),
})
let image = new Uint8Array(0)

beforeAll(async () => {
  const rows = Array.from({ length: 300 }, (_, at) => row(`k${1000 + at}`, 'v'.repeat(50)))
  const long = row('long', 'x'.repeat(9000))
  const planned = await planDatabase([
    { name: 'key', rows: () => [...rows, long] },
    { name: 'lease', rows: () => [] },
    { name: 'meta', rows: () => [row('a', 'b')] },
  ])
  const parts: Uint8Array[] = []
  for await (const part of planned.parts()) parts.push(part)
  image = Uint8Array.from(Buffer.concat(parts))
  expect(image.length).toBe(planned.bytes)
})

function open(bytes: Uint8Array): BoltFile {
  return new BoltFile((offset, length) => {
    if (offset + length > bytes.length) throw new Error('the reader asked for more than there is')
    return bytes.slice(offset, offset + length)
  }, bytes.length)
}

/** The problems that the check reports after a change to the valid file. */
function checkCorrupted(corrupt: (view: DataView) => void, from = image): readonly string[] {
  const copy = from.slice()
  corrupt(new DataView(copy.buffer))
  return checkDatabase(open(copy))
}

/** The branch page above the leaves of `key`, which the root's first bucket points to. */
function branchOffset(): number {
  const root = new DataView(image.buffer, 3 * PAGE)
  const value = HEADER + root.getUint32(HEADER + 4, true) + root.getUint32(HEADER + 8, true)
  return Number(root.getBigUint64(value, true)) * PAGE
}

test('a valid file passes, with or without a freelist', () => {
  expect(checkDatabase(open(image))).toEqual([])
  const unlisted = boltImage({
    small: ['a', [['k', 'v']]],
    large: ['b', [[['x', '1']], [['y', '2']]]],
  })
  expect(checkDatabase(open(unlisted))).toEqual([])
})

test("unreachable, shared, freed and wrong-type pages are reported with bbolt's messages", () => {
  const branch = branchOffset()
  const id = branch / PAGE
  const free =
    (...pages: readonly number[]) =>
    (view: DataView) => {
      view.setUint16(FREELIST_PAGE * PAGE + 10, pages.length, true)
      for (const [at, page] of pages.entries())
        view.setBigUint64(FREELIST_PAGE * PAGE + HEADER + at * 8, BigInt(page), true)
    }
  expect(checkCorrupted(free(FIRST_LEAF))).toEqual([`page ${FIRST_LEAF}: reachable freed`])
  expect(checkCorrupted(free(FIRST_LEAF, FIRST_LEAF))[0]).toBe(`page ${FIRST_LEAF}: already freed`)
  const second = branch + HEADER + ELEMENT + 8
  const shared = checkCorrupted((view) => view.setBigUint64(second, BigInt(FIRST_LEAF), true))
  expect(shared[0]).toBe(`page ${FIRST_LEAF}: multiple references (stack: [${id} ${FIRST_LEAF}])`)
  expect(shared.at(-1)).toBe(`page ${FIRST_LEAF + 1}: unreachable unfreed`)
  const kind = checkCorrupted((view) => view.setUint16(FIRST_LEAF * PAGE + 8, 0x10, true))
  expect(kind).toEqual([
    `page ${FIRST_LEAF}: invalid type: freelist (stack: [${id} ${FIRST_LEAF}])`,
    `unexpected page type for pgId:${FIRST_LEAF}`,
  ])
  const moved = checkCorrupted((view) => view.setBigUint64(FIRST_LEAF * PAGE, 9n, true))
  expect(moved).toEqual([
    `page ${FIRST_LEAF}: header has page id 9`,
    `page ${FIRST_LEAF}: unreachable unfreed`,
  ])
})

test("out-of-order keys are reported with bbolt's messages", () => {
  const leaf = FIRST_LEAF * PAGE
  const view = new DataView(image.buffer)
  const keyAt = (element: number): number => {
    const offset = leaf + HEADER + element * ELEMENT
    return offset + view.getUint32(offset + 4, true)
  }
  const stack = `[${branchOffset() / PAGE} ${FIRST_LEAF}]`
  const hex = (text: string): string => Buffer.from(text).toString('hex')
  const last = keyAt(1) + 4
  expect(checkCorrupted((copy) => copy.setUint8(last, 0x30))).toEqual([
    `key[1]=(hex)${hex('k1000')} on leaf page(4) needs to be > (found =) than previous element ` +
      `(hex)${hex('k1000')}. Stack: ${stack}`,
  ])
  expect(checkCorrupted((copy) => copy.setUint8(keyAt(0), 0x61))).toEqual([
    `the first key[0]=(hex)${hex('a1000')} on leaf page(4) needs to be >= the key in the ` +
      `ancestor (${hex('k1000')}). Stack: ${stack}`,
  ])
})

test('a truncated file is reported as truncated', () => {
  const short = checkDatabase(open(image.slice(0, image.length - PAGE)))
  expect(short[0]).toMatch(/^the file ends after \d+ of \d+ pages$/)
})

test('the check terminates on a tree whose branches share all their pages', () => {
  // Each branch points twice to the next one: 2^60 paths to the last leaf.
  const levels = 60
  const whole = new Uint8Array((levels + 8) * PAGE)
  whole.set(image.subarray(0, 3 * PAGE))
  const view = new DataView(whole.buffer)
  for (let page = 3; page < levels + 3; page += 1) {
    const offset = page * PAGE
    view.setBigUint64(offset, BigInt(page), true)
    view.setUint16(offset + 8, 1, true)
    view.setUint16(offset + 10, 2, true)
    for (const element of [0, 1]) {
      view.setBigUint64(offset + HEADER + element * ELEMENT + 8, BigInt(page + 1), true)
    }
  }
  const end = (levels + 3) * PAGE
  view.setBigUint64(end, BigInt(levels + 3), true)
  view.setUint16(end + 8, 2, true)
  expect(checkDatabase(open(whole)).join('\n')).toContain('the tree has a loop')
  expect(() => open(whole).buckets()).toThrow('the tree has a loop')
})

/** Random bytes, many of them small, as in headers. */
function garbage(seed: number, length: number): Uint8Array {
  let state = seed
  const bytes = new Uint8Array(length)
  for (let at = 0; at < length; at += 1) {
    state = (Math.imul(state, 1103515245) + 12345) & 0x7fffffff
    bytes[at] = (state & 0x300) === 0 ? state >>> 16 : (state >>> 16) & 3
  }
  return bytes
}

/** Reads everything. The only error allowed is a corruption error. */
function readAll(bytes: Uint8Array): void {
  try {
    const file = open(bytes)
    checkDatabase(file)
    for (const bucket of file.buckets().slice(0, 5)) {
      for (const { key, value } of file.entries(bucket)) if (key.length + value.length < 0) return
    }
  } catch (error) {
    if (!(error instanceof BoltFileError)) throw error
  }
}

test('garbage never makes the reader crash or hang', () => {
  const corruptions = fc.array(fc.tuple(fc.nat(), fc.integer({ min: 0, max: 255 })), {
    maxLength: 8,
  })
  fc.assert(
    fc.property(corruptions, fc.nat(), fc.boolean(), (changes, cut, isCut) => {
      const copy = image.slice(0, isCut ? cut % image.length : image.length)
      // Half of the changes hit headers and elements, where they matter most.
      for (const [place, byte] of changes) {
        const page = (place % (copy.length / PAGE + 1)) | 0
        const at = place % 2 === 0 ? page * PAGE + ((place >>> 8) % 96) : place % (copy.length + 1)
        if (at < copy.length) copy[at] = byte
      }
      readAll(copy)
    }),
    { numRuns: RUNS },
  )
  const seeds = fc.integer({ min: 1 })
  const random = fc.property(
    seeds,
    fc.nat({ max: 3 * PAGE }),
    fc.boolean(),
    (seed, length, isAll) =>
      readAll(
        isAll
          ? garbage(seed, length)
          : Buffer.concat([image.subarray(0, 3 * PAGE), garbage(seed, length + PAGE)]),
      ),
  )
  fc.assert(random, { numRuns: RUNS / 5 })
})
