// Goal: binary keys are displayed, typed, linked and paged losslessly. Method: fixed cases, and
// random keys compared with an unpaged read.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { readAddress, writeAddress } from '../../../../console/data/address.js'
import { type Entry, entriesOf } from '../../../../console/data/keys/key-level.js'
import { rangeText } from '../../../../console/data/keys/key-range.js'
import {
  type ByteString,
  fromText,
  prefixEnd,
  toBytes,
} from '../../../../src/base/bytes/byte-string.js'
import { keyOfName, nameOfKey } from '../../../../src/base/format/key-name.js'
import { prefixEnd as prefixEndOfBytes } from '../../../../src/base/prefix-end.js'

const bytes = fc
  .oneof(
    fc.uint8Array({ maxLength: 12 }),
    fc.string({ unit: 'grapheme' }).map((text) => Buffer.from(text)),
  )
  .map((key) => Buffer.from(key).toString('latin1'))

describe('the name of a key', () => {
  test('shows text unchanged, and invisible bytes as escapes', () => {
    expect(nameOfKey(fromText('/größe/日本'))).toBe('/größe/日本')
    expect(nameOfKey('a\0\x07\xff')).toBe('a\\x00\\x07\\xff')
    expect(nameOfKey(fromText('a\u202eb'))).toBe('a\\xe2\\x80\\xaeb')
    expect(nameOfKey('C:\\dir')).toBe('C:\\dir')
    expect(nameOfKey('\\x41')).toBe('\\\\x41')
  })

  test('parses back to the same key', () => {
    const escapes = fc.stringMatching(/^[\\x4a\xff]{0,8}$/)
    fc.assert(
      fc.property(fc.oneof(bytes, escapes), (key) => {
        expect(keyOfName(nameOfKey(key))).toBe(key)
      }),
    )
  })
})

test('a URL preserves the bytes of its parameters', () => {
  expect(writeAddress('keys', { prefix: '/a/', key: '/a/b&c=%', rev: '' })).toBe(
    '#/keys?prefix=/a/&key=/a/b%26c%3D%25',
  )
  fc.assert(
    fc.property(bytes, (key) => {
      const { view, parameters } = readAddress(writeAddress('keys', { key, prefix: undefined }))
      expect([view, parameters.key ?? '']).toEqual(['keys', key])
    }),
  )
})

test("prefixEnd matches the server's", () => {
  fc.assert(
    fc.property(bytes, (prefix) => {
      expect(toBytes(prefixEnd(prefix))).toEqual(new Uint8Array(prefixEndOfBytes(toBytes(prefix))))
    }),
  )
})

test('a key range is described as text', () => {
  expect(rangeText('a', '')).toBe('a')
  expect(rangeText('a/', 'a0')).toBe('a/…')
  expect(rangeText('a', '\0')).toBe('a and all later keys')
  expect(rangeText('a', 'c')).toBe('a up to c')
  expect(rangeText('\0', '\0')).toBe('all keys')
})

describe('a level of the tree', () => {
  /** Pages through sorted keys as the member would return them. */
  function readLevel(all: readonly ByteString[], prefix: ByteString, limit: number) {
    const entries: Entry[] = []
    let requests = 0
    let next: ByteString | undefined = prefix
    while (next !== undefined) {
      const from: ByteString = next
      const found = all.filter((key) => key >= from && key.startsWith(prefix))
      const page = entriesOf(
        { prefix, separator: '/' },
        found.slice(0, limit),
        found.length > limit,
      )
      entries.push(...page.entries)
      next = page.next
      requests++
    }
    return { entries, requests }
  }

  test('lists each folder once, and skips its content', () => {
    const many = Array.from({ length: 1000 }, (_, at) => `a/${String(at).padStart(4, '0')}`)
    const { entries, requests } = readLevel([...many, 'b', 'b/c', 'd/'], '', 10)
    expect(entries.map(({ kind, name }) => [kind, name])).toEqual([
      ['folder', 'a/'],
      ['key', 'b'],
      ['folder', 'b/'],
      ['folder', 'd/'],
    ])
    expect(requests).toBe(2)
  })

  test('shows whole names when the prefix ends within one', () => {
    const { entries } = readLevel(['/x/pods/1', '/x/ports'], '/x/po', 10)
    expect(entries.map(({ name }) => name)).toEqual(['pods/', 'ports'])
  })

  test('is the same for every page size', () => {
    const key = fc.string({
      unit: fc.constantFrom('a', 'b', '/', '\xff'),
      minLength: 1,
      maxLength: 6,
    })
    fc.assert(
      fc.property(fc.uniqueArray(key), fc.constantFrom('', 'a', 'a/', '/'), (keys, prefix) => {
        const all = [...keys].sort()
        const whole = readLevel(all, prefix, Number.MAX_SAFE_INTEGER).entries
        expect(readLevel(all, prefix, 1).entries).toEqual(whole)
        expect(readLevel(all, prefix, 3).entries).toEqual(whole)
      }),
    )
  })
})
