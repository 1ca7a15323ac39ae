// Goal: configuration files and URLs are parsed as in etcd. Method: parse hundreds of documents and
// URLs with Go's packages (test/suites/external/go-reads) and with ours.

import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { parseGoUrl } from '../../../../src/base/net/go-url.js'
import { parseGoYaml, type YamlNode, YamlScalar } from '../../../../src/config/yaml/go-yaml.js'
import { testSeed } from '../../../support/test-seed.mjs'
import { createRandom, pick } from '../../crash/random.js'
import { GO_READS } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { documents } from '../support/yaml-documents.js'

/** Forms that nobody writes on purpose, or that are unambiguous and accepted here. */
const OTHERWISE: readonly string[] = [
  'a: [-]',
  'a: [:a]',
  'a: [a:]',
  '%YAML 1.2\n---\na: on',
  'a: \u0085b',
  'a: x\u2028y',
]

const HOSTS = [
  'h:1',
  '127.0.0.1:2380',
  '[::1]:1',
  '[fe80::1%25eth0]:1',
  'ä.example:1',
  '%C3%A4:1',
  'a%41:1',
  'a b:1',
  'A.b:1',
]
const TAILS = [
  '',
  '#',
  '# peers',
  '#peers',
  '#a%20b c',
  '#ä',
  "#!'()*",
  '#%zz',
  '?',
  '?a=b c',
  '?a=%zz',
  '?#x',
]
const PIECES = [
  ...['a', '1', 'ä', '😀', '.', ':', '::', '[', ']', '[::1', '[fe80::1%25', '1.2.3.4', '01', '@'],
  ...['/', '//', '?', '#', '%', '%25', '%20', '%41', '%2f', '%C3', ' ', '\t', '"', '|', '\\', '*'],
]
const random = createRandom(testSeed())
const randomUrl = (): string =>
  pick(random, ['http://', 'http://[', 'unix://', 'unix:', 'HTTPS:/']) +
  Array.from({ length: random(6) }, () => pick(random, PIECES)).join('') +
  pick(random, ['', ':1', ']:1'])
const urls = [
  ...Array.from({ length: 20_000 }, randomUrl),
  ...HOSTS.flatMap((host) => TAILS.map((tail) => `http://${host}${tail}`)),
  ...[
    'HTTP://h:1',
    'https://u@h:1',
    'https://u:p%40w@h:1',
    'https://u:p w@h:1',
    "https://u!'(:p@h:1",
    'http://h:1/a b',
    'http://h:1/a%zz',
  ],
  ...[
    'unix:///tmp/a b.sock',
    'unix:///tmp/a%20b',
    "unix:///tmp/it's",
    'unix://a:1',
    'unixs://a/b[1]',
    'http://h',
    'http://h:x',
  ],
]

interface Outcome {
  readonly read?: unknown
  readonly error?: string
}

const REFUSED = 'refused'
const ofGo = ({ read = null, error }: Outcome): unknown => (error === undefined ? read : REFUSED)

function plain(node: YamlNode): unknown {
  if (node instanceof YamlScalar)
    return typeof node.value === 'bigint' ? Number(node.value) : node.value
  return node instanceof Map
    ? Object.fromEntries([...node].map(([key, value]) => [key, plain(value)]))
    : (node as readonly YamlNode[]).map(plain)
}

describeWith(['go-reads'], 'parsing compared with Go', () => {
  const ask = (): { documents: readonly Outcome[]; urls: readonly Outcome[] } => {
    const input = JSON.stringify({ documents, urls })
    // The default for a module as new as etcd's.
    const env = { GODEBUG: 'urlstrictcolons=1' }
    const { stdout, stderr } = spawnSync(GO_READS, {
      input,
      env,
      encoding: 'utf8',
      maxBuffer: 2 ** 26,
    })
    expect(stderr).toBe('')
    return JSON.parse(stdout)
  }

  test('YAML documents give the same values, except for listed differences', () => {
    const theirs = ask().documents
    const differing = documents.filter((text, at) => {
      const ours = parseGoYaml(text)
      const value = ours.kind === 'read' ? plain(ours.root) : REFUSED
      try {
        expect(value).toEqual(ofGo(theirs[at] ?? {}))
        return false
      } catch {
        return true
      }
    })
    expect(documents.length).toBeGreaterThan(500)
    expect(differing).toEqual(OTHERWISE)
  })

  test('URLs give the same results', () => {
    const theirs = ask().urls
    const ours = urls.map((text) => {
      const parsed = parseGoUrl(text)
      return [text, parsed.kind === 'value' ? parsed.value.text : REFUSED]
    })
    const both = ours.map((row, at) => [...row, ofGo(theirs[at] ?? {})])
    expect(both.filter(([, read, readByGo]) => read !== readByGo).slice(0, 20)).toEqual([])
  })
})
