// Goal: keys can be found by part of their name or value, by modification order, and as recent or
// pinned keys. Method: fixed cases, and a browser storage that throws.
import { describe, expect, test } from 'vitest'
import { KeyBookmarks } from '../../../../console/data/keys/key-bookmarks.js'
import { excerptAt, matcher, sortedKeys } from '../../../../console/data/keys/key-match.js'
import { fromText } from '../../../../src/base/bytes/byte-string.js'

describe('a search', () => {
  test('is case-insensitive, and works in binary values', () => {
    const find = matcher('Größe')
    expect(find(fromText('die größe'))).toBe(4)
    expect(find(`\xff\0${fromText('GRößE')}`)).toBe(2)
    expect(find(fromText('grosse'))).toBe(-1)
    expect(matcher('')('')).toBe(0)
  })

  test('ignores the case of any letter, and finds bytes by their escapes', () => {
    expect(matcher('über')(fromText('/ÜBER'))).toBe(1)
    expect(matcher('ΟΔΌΣ')(fromText('οδόσ'))).toBe(0)
    expect(matcher('\\xffa')('/\xffA')).toBe(1)
    expect(matcher('\\xff')('printf \\xff')).toBe(7)
    expect(matcher('\\xdf')('\xff')).toBe(-1)
    expect(matcher('a.(')('ab(')).toBe(-1)
  })

  test('shows an excerpt around the match, with ellipses', () => {
    const value = `${'a'.repeat(50)}needle${'b'.repeat(100)}`
    expect(excerptAt(value, 50, 6)).toBe(`…${'a'.repeat(30)}needle${'b'.repeat(60)}…`)
    expect(excerptAt('a needle', 2, 6)).toBe('a needle')
  })

  test('sorts its results by name, modification, creation or version', () => {
    const keys = [
      { key: 'a', createRevision: 2, modRevision: 9, version: 1 },
      { key: 'b', createRevision: 3, modRevision: 3, version: 5 },
    ]
    const names = (order: Parameters<typeof sortedKeys>[1]) =>
      sortedKeys(keys, order).map(({ key }) => key)
    expect(
      ['name', 'changed', 'created', 'versions'].map((order) => names(order as 'name')),
    ).toEqual([
      ['a', 'b'],
      ['a', 'b'],
      ['b', 'a'],
      ['b', 'a'],
    ])
  })
})

describe('key bookmarks', () => {
  const storage = () => {
    const stored = new Map<string, string>()
    return {
      getItem: (name: string) => stored.get(name) ?? null,
      setItem: (name: string, value: string) => void stored.set(name, value),
    }
  }

  test('list the last ten and the pinned keys, without duplicates', () => {
    const shared = storage()
    const kept = new KeyBookmarks(shared, '/console/')
    for (let at = 0; at < 20; at++) kept.visit(`\xff${at % 12}`)
    kept.togglePin('p')
    kept.togglePin('q')
    kept.togglePin('p')
    const { recent, pinned } = new KeyBookmarks(shared, '/console/').read()
    expect(recent).toEqual(Array.from({ length: 10 }, (_, at) => `\xff${(19 - at) % 12}`))
    expect(pinned).toEqual(['q'])
    expect(new KeyBookmarks(shared, '/other/').read().pinned).toEqual([])
    kept.clearRecent()
    expect(kept.read()).toEqual({ recent: [], pinned: ['q'] })
  })

  test('work in memory if browser storage is blocked or corrupt', () => {
    const refuse = () => {
      throw new Error('refused')
    }
    const kept = new KeyBookmarks({ getItem: refuse, setItem: refuse }, '/')
    kept.visit('a')
    kept.togglePin('b')
    expect(kept.read()).toEqual({ recent: ['a'], pinned: ['b'] })
    for (const text of ['null', '7', '{"recent":[1,null,"a"],"pinned":{}}', '{']) {
      const damaged = new KeyBookmarks({ getItem: () => text, setItem: refuse }, '/')
      expect(damaged.read().pinned).toEqual([])
    }
  })
})
