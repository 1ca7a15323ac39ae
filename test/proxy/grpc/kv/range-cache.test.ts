// Goal: a cached response is as fresh as the proxy can know. Method: inserts, writes and
// compactions in every relevant order; overlaps are compared with a brute-force check.
import { describe, expect, test } from 'vitest'
import { overlaps, RangeCache } from '../../../../src/proxy/grpc/kv/range-cache.js'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

function add(cache: RangeCache, name: string, key: string, end = '', revision = 0): void {
  cache.add(name, { key, end, revision, response: bytes(name) }, cache.stamp())
}
const kindOf = (cache: RangeCache, name: string, revision = 0): string =>
  cache.get(name, revision).kind

describe('a cached response', () => {
  test('is returned for the same request', () => {
    const cache = new RangeCache(() => 0)
    expect(kindOf(cache, 'a')).toBe('miss')
    add(cache, 'a', 'a')
    expect(cache.get('a', 0)).toEqual({ kind: 'hit', response: bytes('a') })
  })

  test.each([0, 5])('at revision %d expires one second after its request', (revision) => {
    let nowMs = 0
    const cache = new RangeCache(() => nowMs)
    const stamp = cache.stamp()
    nowMs = 999
    cache.add('a', { key: 'a', end: '', revision, response: bytes('a') }, stamp)
    expect(kindOf(cache, 'a', revision)).toBe('hit')
    nowMs = 1000
    expect([kindOf(cache, 'a', revision), cache.size]).toEqual(['miss', 0])
  })

  test('is invalidated only by a write to one of its keys', () => {
    const cache = new RangeCache(() => 0)
    add(cache, 'a', 'a')
    add(cache, 'b', 'b')
    add(cache, 'a-c', 'a', 'c')
    add(cache, 'from b', 'b', '\0')
    cache.invalidate({ key: 'a', end: '' })
    expect(['a', 'b', 'a-c', 'from b'].map((name) => kindOf(cache, name))).toEqual([
      ...['miss', 'hit', 'miss', 'hit'],
    ])
    cache.invalidate({ key: 'a', end: 'z' })
    expect(cache.size).toBe(0)
  })

  test('at a fixed revision survives writes, until that revision is compacted', () => {
    const cache = new RangeCache(() => 0)
    add(cache, 'a@5', 'a', '', 5)
    cache.invalidate({ key: 'a', end: '' })
    expect(kindOf(cache, 'a@5', 5)).toBe('hit')
    cache.compact(5)
    expect(kindOf(cache, 'a@5', 5)).toBe('hit')
    cache.compact(6)
    expect(kindOf(cache, 'a@5', 5)).toBe('compacted')
    add(cache, 'a@5', 'a', '', 5)
    expect(cache.size).toBe(0)
    add(cache, 'a', 'a')
    expect(kindOf(cache, 'a')).toBe('hit')
  })

  test('is not stored if a write happened while it was in flight', () => {
    const cache = new RangeCache(() => 0)
    const stamp = cache.stamp()
    cache.invalidate({ key: 'a', end: '' })
    cache.add('a', { key: 'a', end: '', revision: 0, response: bytes('old') }, stamp)
    expect(kindOf(cache, 'a')).toBe('miss')
  })

  test('is evicted in LRU order at the entry limit', () => {
    const cache = new RangeCache(() => 0)
    for (let at = 0; at < 2048; at++) add(cache, `k${at}`, `k${at}`)
    expect(kindOf(cache, 'k0')).toBe('hit')
    add(cache, 'more', 'more')
    expect(cache.size).toBe(2048)
    expect([kindOf(cache, 'k0'), kindOf(cache, 'k1'), kindOf(cache, 'more')]).toEqual([
      ...['hit', 'miss', 'hit'],
    ])
  })

  test('is evicted at the byte limit, and not stored if it is too large', () => {
    const cache = new RangeCache(() => 0)
    const large = new Uint8Array(4 * 1024 * 1024 - 10)
    for (let at = 0; at < 20; at++)
      cache.add(`k${at}`, { key: `k${at}`, end: '', revision: 0, response: large }, cache.stamp())
    expect(cache.size).toBe(16)
    const response = new Uint8Array(large.length + 10)
    cache.add('huge', { key: 'huge', end: '', revision: 0, response }, cache.stamp())
    expect(kindOf(cache, 'huge')).toBe('miss')
  })
})

test('ranges overlap exactly if they have a key in common', () => {
  const keys = ['a', 'a\0', 'b', 'c', 'd']
  const ends = ['', '\0', 'b', 'c', 'd']
  const has = (range: { key: string; end: string }, key: string): boolean =>
    range.end === ''
      ? key === range.key
      : key >= range.key && (range.end === '\0' || key < range.end)
  const ranges = keys
    .flatMap((key) => ends.map((end) => ({ key, end })))
    .filter(({ key, end }) => end === '' || end === '\0' || end > key)
  for (const one of ranges)
    for (const other of ranges) {
      const expected = keys.some((key) => has(one, key) && has(other, key))
      expect(overlaps(one, other), JSON.stringify([one, other])).toBe(expected)
    }
})
