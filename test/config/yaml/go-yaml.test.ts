// Goal: a file is parsed as in Go. Method: documents checked against sigs.k8s.io/yaml; the interop
// suite compares hundreds.
import { expect, test } from 'vitest'
import { parseGoYaml, type YamlNode, YamlScalar } from '../../../src/config/yaml/go-yaml.js'

const plain = (node: YamlNode): unknown => {
  if (node instanceof YamlScalar) return node.value
  return node instanceof Map
    ? Object.fromEntries([...node].map(([key, value]) => [key, plain(value)]))
    : (node as readonly YamlNode[]).map(plain)
}

const read = (text: string): unknown => {
  const outcome = parseGoYaml(text)
  return outcome.kind === 'read' ? plain(outcome.root) : outcome.problem
}

test.each([
  ['e1', 'e1'],
  ['123e456', '123e456'],
  ['12:30', '12:30'],
  ['52:54:00:12:34:56', '52:54:00:12:34:56'],
  ['2026-01-02', '2026-01-02'],
  ['1e3', 1000],
  ['0x1F', 31n],
  ['010', 8n],
  ['08', 8],
  ['1_000', 1000n],
  ['18446744073709551615', 18446744073709551615n],
  ['on', true],
  ['Off', false],
  ['yEs', 'yEs'],
  ['~', null],
  ['"12"', '12'],
  ['!!str 12', '12'],
  ['!!float 3', 3],
])('parses the scalar %s', (word, value) => {
  expect(read(`a: ${word}`)).toEqual({ a: value })
  expect(read(`a: [${word}]`)).toEqual({ a: [value] })
})

test.each([
  ['a: 1\n---\n', { a: 1n }],
  ['a: 1\n---\nb: [', { a: 1n }],
  ['a: 1\n...\n}', { a: 1n }],
  ['# c\ra: 1\rb: 2\r', { a: 1n, b: 2n }],
  ['a: [\n1,\n2\n]\nb: 3', { a: [1n, 2n], b: 3n }],
  ['a: {\n"b": "x\ny"\n}', { a: { b: 'x y' } }],
  ['a: 1\na: 2', { a: 2n }],
  ['a: &x {b: 1, c: 2}\nd: {<<: *x, c: 3}', { a: { b: 1n, c: 2n }, d: { b: 1n, c: 3n } }],
  ['a: |\n  [x\nb: 1', { a: '[x\n', b: 1n }],
  ["a: it's [b\nc: 1", { a: "it's [b", c: 1n }],
])('parses the document %j', (text, value) => {
  expect(read(text)).toEqual(value)
})

test.each([
  ['a: 1\nb: [', /^yaml: line 2: /],
  ['a: [1,\nb: 2', /^yaml: line \d: /],
  ['a: *x', "yaml: unknown anchor 'x' referenced"],
  ['a: &x [*x]', "yaml: anchor 'x' value contains itself"],
  ['a: !!int x', 'yaml: cannot decode !!str `x` as a !!int'],
  ['a: .inf', 'json: unsupported value: .inf'],
  ['a: \u0000', 'yaml: control characters are not allowed'],
  ['...\na: 1', 'yaml: did not find expected node content'],
  ['? [a]\n: b', 'yaml: invalid map key'],
  ['a: {<<: 1}', 'yaml: map merge requires map or sequence of maps as the value'],
  ['a: !!binary "?"', 'yaml: !!binary value contains invalid base64 data'],
])('%j is rejected', (text, problem) => {
  expect(read(text)).toEqual(problem instanceof RegExp ? expect.stringMatching(problem) : problem)
})

test('excessive aliasing is rejected before it exhausts memory', () => {
  const lines = ['a0: &a0 [x, x, x, x, x, x, x, x, x, x]']
  for (let at = 1; at < 12; at++)
    lines.push(
      `a${at}: &a${at} [${Array(10)
        .fill(`*a${at - 1}`)
        .join(', ')}]`,
    )
  expect(read(lines.join('\n'))).toBe('yaml: document contains excessive aliasing')
})
