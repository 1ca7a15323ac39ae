// Goal: values are shown and edited without a change that the user did not make. Method: fixed cases and random values.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  editedText,
  editFormatOf,
  valueOfEdited,
} from '../../../../console/data/values/edited-text.js'
import { diffText } from '../../../../console/data/values/line-diff.js'
import { diffValues } from '../../../../console/data/values/value-diff.js'
import {
  bestFormat,
  hexDump,
  prettyJson,
  supportsFormat,
} from '../../../../console/data/values/value-formats.js'
import { fromText, toText, truncateUtf8 } from '../../../../src/base/bytes/byte-string.js'

describe('a value', () => {
  test('is first shown in the most informative format', () => {
    expect(bestFormat('hello')).toBe('text')
    expect(bestFormat('12')).toBe('text')
    expect(bestFormat('{"a":1}')).toBe('json')
    expect(bestFormat('{"a":')).toBe('text')
    expect(bestFormat('\xc3\x28')).toBe('hex')
    expect(bestFormat('a\0')).toBe('hex')
    expect(supportsFormat('text', '\xff')).toBe(false)
    expect(supportsFormat('json', 'x')).toBe(false)
    expect(supportsFormat('base64', '\xff')).toBe(true)
  })

  test('stays valid UTF-8 wherever it is truncated', () => {
    const value = fromText('aé€😀b')
    const starts = Array.from({ length: 12 }, (_, length) => toText(truncateUtf8(value, length)))
    const [none, a, e, euro, smile, all] = ['', 'a', 'aé', 'aé€', 'aé€😀', 'aé€😀b']
    const expected = [none, a, a, e, e, e, euro, euro, euro, euro, smile, all]
    expect(starts).toEqual(expected)
  })

  test('keeps every digit and the field order when JSON is pretty-printed', () => {
    expect(prettyJson('{"b":9007199254740993,"a":[],"10":[{"x":"a,{}"}], "c":{}}')).toBe(
      `{
  "b": 9007199254740993,
  "a": [],
  "10": [
    {
      "x": "a,{}"
    }
  ],
  "c": {}
}`,
    )
    fc.assert(
      fc.property(fc.json(), (text) => {
        expect(JSON.parse(prettyJson(text) ?? '')).toEqual(JSON.parse(text))
      }),
    )
  })

  test('is dumped in rows of 16 bytes', () => {
    expect(hexDump('0123456789abcdef\xff')).toBe(
      `0000  30 31 32 33 34 35 36 37 38 39 61 62 63 64 65 66  0123456789abcdef
0010  ff                                               .`,
    )
    expect(hexDump('0123456789', 8)).toBe(
      `0000  30 31 32 33 34 35 36 37  01234567
0008  38 39                    89`,
    )
    expect(hexDump('a'.repeat(0x10001))).toMatch(/^00000000 {2}61/)
  })

  test('round-trips through a text field', () => {
    /** How browsers normalize the text of such a field. */
    const field = (text: string): string => text.replace(/\r\n?/g, '\n')
    const value = fc.oneof(
      fc.string({ unit: fc.constantFrom('a', '\r', '\n', '\r\n', '\0', '\xff') }),
      fc.string({ unit: 'grapheme' }).map(fromText),
    )
    fc.assert(
      fc.property(value, (bytes) => {
        const form = editFormatOf(bytes)
        expect(valueOfEdited(form, field(editedText(form, bytes)))).toBe(bytes)
      }),
    )
    expect(editFormatOf('a\r\nb')).not.toBe('base64')
    expect(() => valueOfEdited('base64', 'ü')).toThrow('not valid base64')
  })
})

describe('a diff', () => {
  test('uses a format that both values support and that shows the difference', () => {
    const changes = (before: string, after: string) =>
      diffValues(before, after).flatMap(({ kind, text }) => (kind === 'same' ? [] : [text]))
    expect(changes('{"a":1,"b":2}', '{"a":1,"b":3}')).toEqual(['  "b": 2', '  "b": 3'])
    expect(changes('{"a":1}', '{"a": 1}')).toEqual(['{"a":1}', '{"a": 1}'])
    // The second value is also a valid protobuf message.
    const [text, bytes] = changes('on', '\x08\x01\x12\x04\xff\x00\xff\x00')
    expect([text, bytes]).toEqual([
      expect.stringMatching(/^0000 {2}6f 6e /),
      expect.stringMatching(/^0000 {2}08 01 12 04 ff /),
    ])
  })

  test('marks the changed lines', () => {
    const lines = diffText('a\nb\nc\nd', 'a\nx\nc\nd\ne')
    expect(lines.map(({ kind, text }) => `${kind} ${text}`)).toEqual([
      ...['same a', 'removed b', 'added x', 'same c', 'same d', 'added e'],
    ])
  })

  test('contains both texts completely, at any length', () => {
    const text = fc.array(fc.constantFrom('a', 'b', 'c', '')).map((lines) => lines.join('\n'))
    const long = Array.from({ length: 2000 }, (_, at) => at).join('\n')
    const check = (before: string, after: string): void => {
      const lines = diffText(before, after)
      const side = (other: string) =>
        lines.flatMap(({ kind, text: line }) => (kind === other ? [] : [line])).join('\n')
      expect([side('added'), side('removed')]).toEqual([before, after])
    }
    fc.assert(fc.property(text, text, check))
    check(long, long.replaceAll('1', '2'))
  })
})
