// Goal: forms, paths, media types and URLs are parsed as Go parses them. Method: examples from a
// real etcd.
import { describe, expect, test } from 'vitest'
import { parsePeerUrls } from '../../../src/api/v2/member-urls.js'
import { formatGoDuration, formatLocalTime } from '../../../src/api/v2/statistics.js'
import { bytesFromText } from '../../../src/base/bytes/byte-text.js'
import { createHttpAccess } from '../../../src/base/net/http-access.js'
import {
  addGoQuery,
  Form,
  parseGoBool,
  parseGoUint64,
} from '../../../src/net/http1/request/go-form.js'
import { cleanMuxPath, escapePath, parseTarget } from '../../../src/net/http1/request/go-path.js'
import { parseMediaType } from '../../../src/net/http1/request/media-type.js'
import { redirectPage } from '../../../src/net/http1/response/redirect.js'

/** A form that also records its fields. */
class ShownForm extends Form {
  readonly shown: Record<string, string> = {}

  override set(name: string, value: string): void {
    super.set(name, value)
    this.shown[name] = value
  }
}

const read = (query: string) => {
  const form = new ShownForm()
  return { problem: addGoQuery(form, Buffer.from(bytesFromText(query))), form: form.shown }
}

describe('forms', () => {
  test('the first value of a name wins, and empty pairs are ignored', () => {
    expect(read('&a=1&&a=2&b&=x&c=d=e&')).toEqual({
      problem: undefined,
      form: { a: '1', b: '', '': 'x', c: 'd=e' },
    })
  })

  test('behave like a Map, with few and with many fields', () => {
    for (const count of [1, 2, 3, 40]) {
      const form = new Form()
      const twin = new Map<string, string>()
      for (let at = 0; at < 2 * count; at++) {
        const [name, value] = [`n${at % count}`, `v${at}`]
        form.set(name, value)
        twin.set(name, value)
        expect([form.size, form.get(name), form.has(name)]).toEqual([twin.size, value, true])
      }
      for (const [name, value] of twin) expect(form.get(name)).toBe(value)
      expect([form.get('none'), form.has('none')]).toEqual([undefined, false])
    }
  })

  test.each([
    ['%zz', '%zz'],
    ['%', '%'],
    ['%\udcff1', '%\\xff1'],
    ['%aé', '%a\\xc3'],
    ['%éx', '%é'],
    ['%\x01"', '%\\x01\\"'],
    ['%\n\x07', '%\\n\\a'],
    ['%\x80', '%\\u0080'],
    ['%\x7f1', '%\\x7f1'],
  ])("the invalid escape %j gets Go's error text", (query, named) => {
    expect(read(query).problem).toBe(`invalid URL escape "${named}"`)
  })

  test('escapes, plus signs and invalid UTF-8 are decoded', () => {
    expect(read('a=1+2%2B3&%C3%A4=%e2%82%ac&b=%ff%41').form).toEqual({
      a: '1 2+3',
      ä: '€',
      b: '\udcffA',
    })
  })

  test('fields that are well formed are kept, and the first error of the others is reported', () => {
    expect(read('a=%zz&%4=1&b=2&c=%')).toEqual({
      problem: 'invalid URL escape "%zz"',
      form: { b: '2' },
    })
    expect(read('a=%"').problem).toBe('invalid URL escape "%\\""')
    expect(read('a=%zz&b;c').problem).toBe('invalid semicolon separator in query')
  })

  test.each(['a&', '&', '%ff&', ';&', '%&'])('every pair counts towards the limit: %s', (pair) => {
    const tooMany = 'number of URL query parameters exceeded limit'
    expect(read(pair.repeat(10_000)).problem).not.toBe(tooMany)
    expect(read(pair.repeat(10_001)).problem).toBe(tooMany)
  })

  test('numbers and booleans are parsed as in Go', () => {
    expect(parseGoBool('T')).toBe(true)
    expect(parseGoBool('tRUE')).toBeUndefined()
    expect(parseGoUint64('18446744073709551615')).toBe(18446744073709551615n)
    expect(parseGoUint64('18446744073709551616')).toBeUndefined()
    expect(parseGoUint64('0000000000000000000000000000007')).toBe(7n)
    expect(parseGoUint64('')).toBeUndefined()
  })
})

describe('paths', () => {
  test.each([
    ['/a/b', '/a/b'],
    ['/a/b/', '/a/b/'],
    ['//', '/'],
    ['/a/../..', '/'],
    ['/a/./b/../c/', '/a/c/'],
    ['/...', '/...'],
    ['a', '/a'],
  ])('%s is served as %s', (path, clean) => {
    expect(cleanMuxPath(path)).toBe(clean)
  })

  test('request targets are parsed and escaped as in Go', () => {
    expect(parseTarget('http://h:1?a')).toEqual({ path: '/', query: 'a', hasQuery: true })
    expect(parseTarget('http://h/a%20b')).toEqual({ path: '/a b', query: '', hasQuery: false })
    expect(parseTarget('/a+b%2B%ff')?.path).toBe('/a+b+\udcff')
    expect(parseTarget('/%4')).toBeUndefined()
    expect(escapePath('/ä b!?:@&=+$,;~')).toBe('/%C3%A4%20b%21%3F:@&=+$,;~')
    expect(redirectPage('/a?b=\'"<>&')).toBe(
      '<a href="/a?b=&#39;&#34;&lt;&gt;&amp;">Temporary Redirect</a>.\n\n',
    )
  })
})

describe('media types', () => {
  test.each([
    ['Text/Plain', 'text/plain'],
    ['a/b; c=d; e="f;g\\""', 'a/b'],
    ['a/b;', 'a/b'],
    ['form', 'form'],
  ])('%s is %s', (header, type) => {
    expect(parseMediaType(header)).toEqual({ kind: 'type', type })
  })

  test.each([
    ['', 'mime: no media type'],
    ['a b', 'mime: expected slash after first token'],
    ['a/', 'mime: expected token after slash'],
    ['a/b c', 'mime: unexpected content after media subtype'],
    ['a/b; c', 'mime: invalid media parameter'],
  ])('%s is rejected', (header, reason) => {
    expect(parseMediaType(header)).toEqual({ kind: 'bad', reason })
  })
})

describe('peer URLs', () => {
  test('are sorted and trimmed', () => {
    const text = '{"peerurls":[" http://b:1 ","http://a:1","unix://x:1/y"]}'
    expect(parsePeerUrls(text)).toEqual({
      kind: 'urls',
      urls: ['http://a:1', 'http://b:1', 'unix://x:1/y'],
    })
  })

  test("of the wrong JSON type are rejected with Go's error text", () => {
    expect(parsePeerUrls('{"peerURLs":[true]}')).toEqual({
      kind: 'bad',
      reason: 'json: cannot unmarshal bool into Go struct field .peerURLs of type string',
    })
  })
})

describe('times', () => {
  test.each([
    [0, '0s'],
    [0.25, '250µs'],
    [12.5, '12.5ms'],
    [44_700, '44.7s'],
    [62_500, '1m2.5s'],
    [3_600_000, '1h0m0s'],
  ])('%s ms is %s', (ms, text) => {
    expect(formatGoDuration(ms)).toBe(text)
  })

  test('local time has no trailing zeros in its fraction', () => {
    expect(formatLocalTime(Date.UTC(2026, 0, 1, 0, 0, 0, 120))).toMatch(/:00\.12(Z|[+-]\d\d:\d\d)$/)
    expect(formatLocalTime(Date.UTC(2026, 0, 1))).toMatch(/:00(Z|[+-]\d\d:\d\d)$/)
  })
})

describe('access', () => {
  const options = { corsOrigins: ['http://a'], hostWhitelist: ['here'], isSecure: false }

  test('unlisted hosts are rejected, except over TLS', () => {
    const access = createHttpAccess(options)
    expect(access('there:80', undefined)).toBeUndefined()
    expect(access('here:80', undefined)).toEqual([])
    expect(createHttpAccess({ ...options, isSecure: true })('there', undefined)).toEqual([])
  })

  test('CORS headers are sent only for listed origins', () => {
    const access = createHttpAccess(options)
    expect(access('here', 'http://a')).toContain('http://a')
    expect(access('here', 'http://b')).toEqual([])
    expect(createHttpAccess({ ...options, corsOrigins: [] })('here', 'http://b')).toContain('*')
  })
})

test('a peer URL with many @ is checked in linear time', () => {
  // In quadratic time this would take many minutes.
  const body = JSON.stringify({ peerURLs: [`http://${'a@'.repeat(500_000)}a`] })
  expect(JSON.stringify(parsePeerUrls(body))).toContain('does not have the form')
})
