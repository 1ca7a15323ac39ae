// Goal: a value is shown in its own format, and no value can block the page or be altered by
// rendering. Method: objects in Kubernetes' encoding, random data compared with a YAML library, and
// random text with syntax characters.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { readKubernetes } from '../../../../console/data/kubernetes/kubernetes-object.js'
import { highlight, type Language, languageOf } from '../../../../console/data/values/highlight.js'
import { numberMeaning } from '../../../../console/data/values/number-meaning.js'
import { numberedFields } from '../../../../console/data/values/protobuf.js'
import {
  bestFormat,
  formatValue,
  supportsFormat,
} from '../../../../console/data/values/value-formats.js'
import { type YamlNode, yamlText } from '../../../../console/data/values/yaml-text.js'
import { fromText } from '../../../../src/base/bytes/byte-string.js'

/** Encodes message fields: a number is a varint below 128, and anything else is length-prefixed. */
const message = (...fields: readonly (readonly [number, string | number])[]): string =>
  fields
    .map(([number, value]) => {
      const isNumber = typeof value === 'number'
      const tag = varint(number * 8 + (isNumber ? 0 : 2))
      return isNumber ? tag + varint(value) : tag + varint(value.length) + value
    })
    .join('')
const varint = (value: number): string =>
  value < 128
    ? String.fromCharCode(value)
    : String.fromCharCode((value % 128) + 128) + varint(Math.floor(value / 128))

const stored = (apiVersion: string, kind: string, raw: string): string =>
  `k8s\0${message([1, message([1, apiVersion], [2, kind])], [2, raw], [3, ''], [4, ''])}`
const metadata = message(
  ...([
    [1, 'web'],
    [2, ''],
    [3, 'shop'],
    [8, message([1, 1_700_000_000])],
  ] as const),
  ...([
    [11, message([1, 'app'], [2, 'yes'])],
    [17, message([1, 'kubectl'])],
  ] as const),
)

describe('a Kubernetes object', () => {
  test('is shown as kubectl shows it', () => {
    const port = message([1, 'http'], [2, 0], [3, 8080], [4, 'TCP'], [5, ''])
    const limits = message([1, message([1, 'memory'], [2, message([1, '1Gi'])])])
    const container = message([1, 'web'], [2, 'nginx'], [6, port], [8, limits])
    const pod = stored('v1', 'Pod', message([1, metadata], [2, message([2, container])], [3, '']))
    expect(readKubernetes(pod)).toMatchObject({ kind: 'Pod', name: 'shop/web' })
    expect(readKubernetes(pod)?.yaml()).toBe(
      `apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2023-11-14T22:13:20Z"
  labels:
    app: "yes"
  name: web
  namespace: shop
spec:
  containers:
  - image: nginx
    name: web
    ports:
    - containerPort: 8080
      name: http
      protocol: TCP
    resources:
      limits:
        memory: 1Gi
status: {}
`,
    )
    expect(bestFormat(pod)).toBe('kubernetes')
    expect(supportsFormat('protobuf', pod)).toBe(false)
  })

  test('of an unknown kind shows its fields by number', () => {
    const object = stored('example.org/v1', 'Shop', message([1, metadata], [5, message([1, 7])]))
    expect(readKubernetes(object)?.yaml()).toContain('unknown field 5:\n  "1": 7\n')
    expect(readKubernetes(object)?.yaml()).toContain('  name: web\n')
  })

  test('that is corrupt is shown as hex', () => {
    const whole = stored('v1', 'ConfigMap', message([1, metadata]))
    for (let length = 4; length < whole.length; length++) {
      const cut = whole.slice(0, length)
      expect(() => bestFormat(cut)).not.toThrow()
      expect(formatValue('hex', cut)).toContain('6b 38 73 00')
    }
    expect(bestFormat('k8s\0\xff\xff')).toBe('hex')
  })
})

test('a protobuf message is shown by field numbers', () => {
  const inner = message([1, fromText('größe')], [2, 300])
  const value = message([1, 'abc'], [3, inner], [3, inner], [4, '\0\xff'])
  expect(bestFormat(value)).toBe('protobuf')
  expect(parse(formatValue('protobuf', value) ?? '')).toEqual({
    1: 'abc',
    3: [
      { 1: 'größe', 2: 300 },
      { 1: 'größe', 2: 300 },
    ],
    4: 'base64:AP8=',
  })
  expect(numberedFields('\x08')).toBeUndefined()
  expect(numberedFields('\x0a\x05ab')).toBeUndefined()
  const deep = Array.from({ length: 200 }).reduce<string>((all) => message([1, all]), 'x')
  expect(() => formatValue('protobuf', deep)).not.toThrow()
})

test('YAML is read back as the same data', () => {
  const text = fc.oneof(
    fc.string({ unit: 'grapheme' }),
    fc.string({ unit: fc.constantFrom(...Array.from('a1 :#-?\n\t"\'[]{}|>~&*!%@=.,_e+')) }),
    fc.constantFrom('yes', 'null', '0x1f', '1e3', '2020-01-01', '1:30', '.5', '<<', '---'),
  )
  const { node } = fc.letrec<{ node: YamlNode }>((tie) => ({
    node: fc.oneof(
      { maxDepth: 4 },
      ...[text, fc.boolean(), fc.constant(null), fc.integer().map(BigInt)],
      fc.array(tie('node'), { maxLength: 3 }),
      fc.array(fc.tuple(text, tie('node')), { maxLength: 3 }).map((pairs) => new Map(pairs)),
    ),
  }))
  const plain = (value: YamlNode): unknown => {
    if (typeof value === 'bigint') return Number(value)
    if (value instanceof Map) {
      return new Map([...value].map(([name, one]) => [name, plain(one)]))
    }
    return Array.isArray(value) ? value.map(plain) : value
  }
  fc.assert(
    fc.property(node, (value) => {
      const read = parse(yamlText(value), { version: '1.1', mapAsMap: true, merge: false })
      expect(read).toEqual(plain(value))
    }),
    { numRuns: 500 },
  )
})

describe('syntax highlighting', () => {
  test('classifies the tokens of each language', () => {
    const parts = (language: Language, text: string) =>
      highlight(language, text).flatMap(({ kind, text: part }) =>
        kind === 'plain' ? [] : [`${kind} ${part}`],
      )
    expect(parts('json', '{"a":[1,"b",true]}')).toEqual([
      'key "a"',
      'number 1',
      'string "b"',
      'word true',
    ])
    expect(parts('yaml', '# x\n- a b: 12 # y\n  c: "d"\n  e: http://f:1')).toEqual([
      'comment # x',
      'key a b',
      'number 12',
      'comment # y',
      'key c',
      'string "d"',
      'key e',
    ])
    expect(parts('toml', '[a]\nb = true')).toEqual(['key [a]', 'key b ', 'word true'])
    expect(parts('xml', '<a b="c">1</a>')).toEqual([
      'key <a',
      'word b',
      'string "c"',
      'key >',
      'key </a',
      'key >',
    ])
  })

  test('guesses the language', () => {
    expect(languageOf('{"a":1}')).toBe('json')
    expect(languageOf('a: 1\nb:\n  - c')).toBe('yaml')
    expect(languageOf('[a]\nb = 1\n')).toBe('toml')
    expect(languageOf('<?xml version="1.0"?>\n<a/>')).toBe('xml')
    for (const text of ['', 'hello: world', 'Some words.\nAnd more.', '{x']) {
      expect(languageOf(text), text).toBeUndefined()
    }
  })

  test('never changes the text, and terminates on pathological input', () => {
    const text = fc.string({ unit: fc.constantFrom(...Array.from('a1 :#-"\'\\\n=[]{}<>/!')) })
    const languages = fc.constantFrom<Language>('json', 'yaml', 'toml', 'xml')
    const check = (language: Language, value: string): void => {
      const pieces = highlight(language, value)
      expect(pieces.map(({ text: part }) => part).join('') === value).toBe(true)
    }
    fc.assert(fc.property(languages, text, check))
    // Each would take minutes with catastrophic backtracking. A truncated value may end inside a
    // string.
    check('json', `"${'\\"'.repeat(32 * 1024)}`)
    const units = [' ', '- ', '"\\', '<!--', 'a', '"', '1', '=', '[', "'a", ': ', '<a b="']
    for (const unit of units) {
      const value = unit.repeat((64 * 1024) / unit.length)
      for (const language of ['yaml', 'toml', 'xml'] as const) check(language, value)
      languageOf(value)
    }
  })
})

test('numbers are annotated as dates and durations', () => {
  expect(numberMeaning('created', '1700000000')).toBe('2023-11-14 22:13:20 UTC')
  expect(numberMeaning('at', '1700000000123')).toBe('2023-11-14 22:13:20 UTC')
  expect(numberMeaning('leaseDurationSeconds', '5400')).toBe('1 h 30 min')
  expect(numberMeaning('timeoutMs', '1500')).toBe('1.5 s')
  expect(numberMeaning('Timeout', '30000000000')).toBe('30.0 s')
  for (const [name, digits] of [
    ...[
      ['port', '8080'],
      ['items', '90000'],
      ['id', '9999999999'],
      ['ttl', '5'],
    ],
  ] as [string, string][]) {
    expect(numberMeaning(name, digits), name).toBeUndefined()
  }
})
