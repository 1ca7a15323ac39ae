/**
 * Parses YAML as etcd does, through sigs.k8s.io/yaml and Go's yaml.v2. The `yaml` package parses
 * the structure; scalar resolution and the accepted syntax follow Go's rules.
 */
import { createRequire } from 'node:module'
import type * as Yaml from 'yaml'
import { firstDocumentLines, type IsNeeded } from './go-yaml-lines.js'
import { resolvePlain, resolveTagged, type ScalarValue } from './go-yaml-scalar.js'

/** The `yaml` package is loaded only when there is a file to read. */
const requireLater = createRequire(import.meta.url)

/** A scalar: its resolved value, and its source text without quotes. */
export class YamlScalar {
  readonly value: ScalarValue
  readonly text: string

  constructor(value: ScalarValue, text: string) {
    this.value = value
    this.text = text
  }
}

export type YamlMap = ReadonlyMap<string, YamlNode>
export type YamlNode = YamlScalar | YamlMap | readonly YamlNode[]

/** A value with its dotted path, which is empty for a whole document. */
export type YamlEntry = readonly [path: string, value: YamlNode]

/** The part of a file that counts, and the parts that etcd ignores. */
export interface YamlFile {
  /** The first document. */
  readonly root: YamlNode
  /** Its values that a later occurrence of their key has replaced. */
  readonly overridden: readonly YamlEntry[]
  /** The lines that were not parsed, for `readSkipped`. */
  readonly skipped: string
}

/** The file, or the first error in Go's style. */
type YamlOutcome =
  | (Readonly<{ kind: 'read' }> & YamlFile)
  | Readonly<{ kind: 'refused'; problem: string }>

/**
 * Maximum number of nodes that aliases may expand to, so that a small file cannot exhaust memory.
 */
const ALIASED_NODES_MAX = 100_000

/** Control characters, which Go's parser rejects anywhere. */
const CONTROL = /[^\t\n\r\x20-\x7e\x85\xa0-\ufffd]/

const PARSE_OPTIONS = {
  version: '1.1',
  schema: 'failsafe',
  uniqueKeys: false,
  logLevel: 'silent',
} as const

class YamlProblem extends Error {}

/** Converts the package's nodes of one document to ours, resolving aliases. */
class Reader {
  readonly overridden: YamlEntry[] = []
  readonly #yaml: typeof Yaml
  readonly #document: Yaml.Document.Parsed
  readonly #open = new Set<Yaml.Node>()
  /** Where the text ends, if it ends without a line break. */
  readonly #bareEnd: number
  #aliasedNodes = 0

  constructor(yaml: typeof Yaml, document: Yaml.Document.Parsed, text: string) {
    this.#yaml = yaml
    this.#document = document
    this.#bareEnd = text.endsWith('\n') ? Number.POSITIVE_INFINITY : text.length
  }

  read(node: unknown, path = ''): YamlNode {
    const { isAlias, isMap, isScalar, isSeq } = this.#yaml
    if (this.#open.size > 0 && ++this.#aliasedNodes > ALIASED_NODES_MAX)
      throw new YamlProblem('yaml: document contains excessive aliasing')
    if (isAlias(node)) return this.#readAlias(node, path)
    if (isScalar(node)) return readScalar(node, this.#bareEnd)
    if (isSeq(node)) return node.items.map((item) => this.read(item, path))
    return isMap(node) ? this.#readMap(node, path) : new YamlScalar(null, '')
  }

  #targetOf(alias: Yaml.Alias): Yaml.Node {
    const target = alias.resolve(this.#document)
    if (target !== undefined) return target
    throw new YamlProblem(`yaml: unknown anchor '${alias.source}' referenced`)
  }

  #readAlias(alias: Yaml.Alias, path: string): YamlNode {
    const target = this.#targetOf(alias)
    if (this.#open.has(target))
      throw new YamlProblem(`yaml: anchor '${alias.source}' value contains itself`)
    this.#open.add(target)
    const read = this.read(target, path)
    this.#open.delete(target)
    return read
  }

  /** The last duplicate key wins. A `<<` merge inserts its keys at its own position. */
  #readMap(map: Yaml.YAMLMap, path: string): YamlMap {
    const nodes = new Map<string, YamlNode>()
    // Merged keys are defaults, so only a key that is written out counts as overridden.
    const written: (readonly [key: string, path: string, value: YamlNode])[] = []
    for (const { key, value } of map.items) {
      if (isMergeKey(key)) {
        this.#merge(value, nodes, path)
        continue
      }
      const name = this.#readKey(key)
      const inner = `${path}${path && '.'}${name}`
      const node = this.read(value, inner)
      nodes.set(name, node)
      written.push([name, inner, node])
    }
    for (const [name, inner, node] of written)
      if (nodes.get(name) !== node) this.overridden.push([inner, node])
    return nodes
  }

  #readKey(key: unknown): string {
    const read = this.read(key)
    if (!(read instanceof YamlScalar) || read.value === null)
      throw new YamlProblem('yaml: invalid map key')
    return String(read.value)
  }

  #merge(node: unknown, nodes: Map<string, YamlNode>, path: string): void {
    // The first of several merged maps has priority, so it is written last.
    const maps = this.#yaml.isSeq(node) ? [...node.items].reverse() : [node]
    for (const map of maps) {
      const read = this.read(map, path)
      if (!(read instanceof Map))
        throw new YamlProblem('yaml: map merge requires map or sequence of maps as the value')
      for (const [key, value] of read) nodes.set(key, value)
    }
  }
}

function isMergeKey(key: unknown): boolean {
  const { type, source, tag } = (key ?? {}) as Partial<Yaml.Scalar>
  return source === '<<' && (type === 'PLAIN' || tag === 'tag:yaml.org,2002:merge')
}

/** Go adds no newline to a block scalar at the end of a file that has no final newline. */
function textOf({ value, source = '', type, range }: Yaml.Scalar, bareEnd: number): string {
  const text = typeof value === 'string' ? value : source
  const isBare = type?.startsWith('BLOCK') === true && (range?.[1] ?? 0) >= bareEnd
  return isBare ? text.replace(/\n$/, '') : text
}

function readScalar(scalar: Yaml.Scalar, bareEnd: number): YamlScalar {
  const { type = 'PLAIN', tag } = scalar
  const text = textOf(scalar, bareEnd)
  if (tag !== undefined) {
    const tagged = resolveTagged(tag, text)
    if (tagged.kind === 'refused') throw new YamlProblem(`yaml: ${tagged.reason}`)
    return new YamlScalar(tagged.value, text)
  }
  if (type !== 'PLAIN') return new YamlScalar(text, text)
  const read = resolvePlain(text)
  // etcd converts the file to JSON first, which has no NaN or infinity.
  if (typeof read === 'number' && !Number.isFinite(read))
    throw new YamlProblem(`json: unsupported value: ${text}`)
  return new YamlScalar(read, text)
}

/**
 * Parses the first document of `text`. In a large file, content under top-level keys that are not
 * needed is dropped, because the `yaml` package takes seconds per megabyte.
 */
export function parseGoYaml(text: string, isNeeded: IsNeeded = () => true): YamlOutcome {
  const refuse = (problem: string): YamlOutcome => ({ kind: 'refused', problem })
  if (CONTROL.test(text)) return refuse('yaml: control characters are not allowed')
  const split = firstDocumentLines(text, isNeeded)
  if (split === undefined) return refuse('yaml: did not find expected node content')
  const { first, skipped } = split
  const yaml = requireLater('yaml') as typeof Yaml
  const lines = new yaml.LineCounter()
  const document = yaml.parseDocument(first, { ...PARSE_OPTIONS, lineCounter: lines })
  const [error] = document.errors
  if (error !== undefined) {
    const [message = ''] = error.message.split(/ at line \d+|:?\n/, 1)
    return refuse(`yaml: line ${lines.linePos(error.pos[0]).line}: ${message}`)
  }
  try {
    const reader = new Reader(yaml, document, first)
    const root = reader.read(document.contents)
    return { kind: 'read', root, overridden: reader.overridden, skipped }
  } catch (thrown) {
    if (thrown instanceof YamlProblem) return refuse(thrown.message)
    throw thrown
  }
}

/**
 * The values in the lines that `parseGoYaml` has skipped. etcd accepts any text there, so errors
 * are ignored, and each top-level key is read by itself.
 */
export function readSkipped(text: string): readonly YamlEntry[] {
  const yaml = requireLater('yaml') as typeof Yaml
  return yaml.parseAllDocuments(text, PARSE_OPTIONS).flatMap((document) => {
    const { contents } = document
    const pairs = yaml.isMap(contents) ? contents.items : [{ key: '', value: contents }]
    const reader = new Reader(yaml, document, text)
    const entries = pairs.flatMap(({ key, value }): readonly YamlEntry[] => {
      try {
        return [[String(key), reader.read(value, String(key))]]
      } catch (thrown) {
        if (thrown instanceof YamlProblem) return []
        throw thrown
      }
    })
    return [...entries, ...reader.overridden]
  })
}
