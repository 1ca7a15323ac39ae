// Goal: JSON is parsed without rounding integers. Method: examples, and comparison with JSON.parse.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  type ExactJson,
  parseExactJson,
  parseFirstExactJson,
} from '../../../src/base/format/exact-json.js'
import { JSON_DEPTH_MAX } from '../../../src/base/format/json-reader.js'

describe('parseExactJson', () => {
  const plain = (json: ExactJson): unknown => {
    if (json instanceof Map) {
      return Object.fromEntries([...json].map(([key, item]) => [key, plain(item)]))
    }
    if (Array.isArray(json)) return json.map(plain)
    return typeof json === 'bigint' ? Number(json) : json
  }

  test('keeps all bits of integers', () => {
    expect(parseExactJson('18446744073709551615')).toBe(18446744073709551615n)
    expect(parseExactJson(' [ -1 , 1.5 , 1e3 ] ')).toEqual([-1n, 1.5, 1000])
  })

  test('otherwise reads what JSON.parse reads', () => {
    const stringUnit = fc.string({ unit: 'binary', minLength: 1, maxLength: 1 })
    fc.assert(
      fc.property(fc.jsonValue({ depthSize: 'small', stringUnit }), (value) => {
        const text = JSON.stringify(value)
        if (text.includes('__proto__') || text.includes('-0')) return
        const parsed = parseExactJson(text)
        expect(parsed === undefined ? undefined : plain(parsed)).toEqual(JSON.parse(text))
      }),
    )
  })

  test.each([
    '',
    '{',
    '[1,]',
    '{"a"}',
    '{a:1}',
    'nul',
    '"',
    '"\\',
    '"\\x"',
    '1 2',
    '01',
    '[1 2]',
  ])('rejects %j', (text) => {
    expect(parseExactJson(text)).toBeUndefined()
  })

  test('reads the first value of a stream, whatever follows', () => {
    expect(parseFirstExactJson(' {"a":[1]} {')).toEqual(new Map([['a', [1n]]]))
    expect(['', '}', '[1'].map(parseFirstExactJson)).toEqual([undefined, undefined, undefined])
  })

  test('rejects nesting beyond JSON_DEPTH_MAX', () => {
    const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth)
    expect(parseExactJson(nested(JSON_DEPTH_MAX + 1))).toBeDefined()
    expect(parseExactJson(nested(JSON_DEPTH_MAX + 2))).toBeUndefined()
  })
})
