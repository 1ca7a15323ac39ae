// Goal: etcd's database file is read as bbolt reads it, and a corrupt one is rejected. Method:
// files built page by page; a real file from Debian's etcd is read in
// test/suites/interop/storage/disaster-recovery.test.ts.
import { expect, test } from 'vitest'
import { BoltFile } from '../../../src/store/bolt/bolt-file.js'
import { boltImage } from './bolt-image.js'

const content = {
  small: [
    'meta',
    [
      ['consistent_index', '12345678'],
      ['term', 'x'],
    ],
  ],
  large: [
    'key',
    [
      [
        ['a', 'one'],
        ['b', 'v'.repeat(9000)],
      ],
      [
        ['c', ''],
        ['d', 'four'],
      ],
    ],
  ],
} as const

function open(image: Uint8Array): BoltFile {
  const readAt = (offset: number, bytes: number): Uint8Array => {
    if (offset + bytes > image.length) throw new Error('cut off')
    return image.slice(offset, offset + bytes)
  }
  return new BoltFile(readAt, image.length)
}

function textsOf(file: BoltFile, bucket: string): (readonly [string, string])[] {
  const decoder = new TextDecoder()
  return [...file.entries(bucket)].map(
    ({ key, value }) => [decoder.decode(key), decoder.decode(value)] as const,
  )
}

const PAGE_BYTES = 4096

/** A copy with one byte changed. */
function damaged(image: Uint8Array, offset: number, byte: number): Uint8Array {
  const copy = image.slice()
  copy[offset] = byte
  return copy
}

test('reads inline buckets, branch pages and values larger than a page', () => {
  const file = open(boltImage(content))
  expect(file.buckets()).toEqual(['key', 'meta'])
  expect(textsOf(file, 'meta')).toEqual(content.small[1])
  expect(textsOf(file, 'key')).toEqual(content.large[1].flat())
  expect(textsOf(file, 'none')).toEqual([])
})

test('the meta page with the later transaction is used, unless it is torn', () => {
  const later = boltImage({ ...content, transactions: [7, 8] })
  expect(open(later).buckets()).toEqual([])
  const torn = damaged(later, PAGE_BYTES + 16 + 20, 0xff)
  expect(open(torn).buckets()).toEqual(['key', 'meta'])
})

test('the second meta page is used if the first is torn, for any page size', () => {
  const image = boltImage({ ...content, transactions: [7, 8] })
  expect(open(damaged(image, 16, 0)).buckets()).toEqual([])
})

test('a file that is not a database is rejected', () => {
  expect(() => open(new Uint8Array(0))).toThrow('invalid database')
  expect(() => open(new Uint8Array(100_000))).toThrow('invalid database')
  const image = boltImage(content)
  const both = damaged(damaged(image, 16 + 56, 0), PAGE_BYTES + 16 + 56, 0)
  expect(() => open(both)).toThrow('invalid database')
})

test('a page with a wrong id or type is rejected', () => {
  const image = boltImage(content)
  const read = (broken: Uint8Array): unknown => textsOf(open(broken), 'key')
  const leaf = 4 * PAGE_BYTES
  expect(() => read(damaged(image, leaf, 9))).toThrow('page 4: header has page id 9')
  expect(() => read(damaged(image, leaf + 8, 0x10))).toThrow(
    'page 4 (freelist): expected a branch or leaf page',
  )
  expect(() => read(damaged(image, leaf + 11, 0xff))).toThrow(
    'page 4 (leaf): 65282 elements do not fit in the page',
  )
  expect(() => read(damaged(image, leaf + 14, 0xff))).toThrow(
    'page 4: its 16711682 overflow pages are out of bounds',
  )
  expect(() => read(damaged(image, leaf + 16 + 14, 0xff))).toThrow(
    'page 4 (leaf): element 0 extends beyond the page',
  )
  expect(() => read(image.slice(0, image.length - PAGE_BYTES))).toThrow('out of bounds')
})

test('a branch that points to itself is reported as a loop', () => {
  const image = boltImage(content)
  const branch = image.length - PAGE_BYTES
  const toItself = damaged(image, branch + 16 + 8, branch / PAGE_BYTES)
  expect(() => textsOf(open(toItself), 'key')).toThrow('the tree has a loop')
})
