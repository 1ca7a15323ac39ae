// Goal: strings are encoded and ordered as in Go. Method: examples, and comparison with JSON.parse.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  compareGo,
  isPlainText,
  Quoter,
  quoteGo,
  quoteGoList,
} from '../../../src/base/format/go-json.js'

describe('quoteGo', () => {
  test('escapes what Go escapes and nothing else', () => {
    expect(quoteGo('a<b>&"\\/')).toBe('"a\\u003cb\\u003e\\u0026\\"\\\\/"')
    expect(quoteGo('\b\f\n\r\t\u0001\u007f')).toBe('"\\u0008\\u000c\\n\\r\\t\\u0001\u007f"')
    expect(quoteGo('\u2028\u2029é\u{1f600}')).toBe('"\\u2028\\u2029é\u{1f600}"')
    expect(quoteGo('x\ud800y\udc00')).toBe('"x\\ufffdy\\ufffd"')
    expect(quoteGoList(['a', '<'])).toBe('["a","\\u003c"]')
  })

  test('writes a character the same with and without one that only Go escapes', () => {
    const characters = Array.from({ length: 0x10000 }, (_, code) => String.fromCharCode(code))
    const differs = (one: string) => quoteGo(`<${one}`) !== `"\\u003c${quoteGo(one).slice(1)}`
    expect(characters.filter(differs)).toEqual([])
  })

  test('writes a long text like its repeated part', () => {
    const part = '<\ufeff\ufffd\udc80é\u{1f600}\n'
    const expected = `"${quoteGo(part).slice(1, -1).repeat(5000)}"`
    expect(quoteGo(part.repeat(5000)) === expected).toBe(true)
  })

  test('is read back by any JSON parser', () => {
    fc.assert(
      fc.property(fc.string({ unit: 'binary' }), (text) => {
        expect(JSON.parse(quoteGo(text))).toBe(text)
      }),
    )
  })
})

describe('Quoter', () => {
  const text = fc.string({
    unit: fc.oneof(
      fc.constantFrom('a', '~', '"', '\n', '\u007f'),
      fc.string({ unit: 'binary', minLength: 1, maxLength: 1 }),
    ),
  })

  test('quotes as quoteGo does, and knows whether all of it was ASCII', () => {
    fc.assert(
      fc.property(fc.array(text, { maxLength: 4 }), (texts) => {
        const quoter = new Quoter()
        const quoted = texts.map((one) => quoter.quote(one))
        expect(quoted).toEqual(texts.map(quoteGo))
        const all = quoted.join('')
        expect(quoter.isAscii).toBe(Buffer.byteLength(all) === all.length)
      }),
    )
  })

  test('quotes the same in parts of any length', () => {
    fc.assert(
      fc.property(text, fc.integer({ min: 1, max: 4 }), (one, length) => {
        expect([...new Quoter().quoteInParts(one, length)].join('')).toBe(quoteGo(one))
      }),
    )
  })

  test('isPlainText accepts only ASCII that needs no escaping', () => {
    fc.assert(
      fc.property(text, (one) => {
        const isPlain = quoteGo(one) === `"${one}"` && /^[ -~]*$/.test(one)
        expect(isPlainText(one)).toBe(isPlain)
      }),
    )
    expect(isPlainText(' !~')).toBe(true)
    expect(['"', '\\', '<', '>', '&', '\u007f', 'é', '\u2028'].some(isPlainText)).toBe(false)
  })
})

test('compareGo orders strings by their UTF-8 bytes', () => {
  fc.assert(
    fc.property(fc.string({ unit: 'binary' }), fc.string({ unit: 'binary' }), (a, b) => {
      expect(compareGo(a, b)).toBe(Buffer.compare(Buffer.from(a), Buffer.from(b)))
    }),
  )
  expect(compareGo('\uffff', '\u{10000}')).toBe(-1)
  expect(compareGo('\u{10000}', '\uffff')).toBe(1)
})
