import { type ByteString, toBase64, toText } from '../../../src/base/bytes/byte-string.js'
import { numberedFields, readFields, type WireField } from '../values/protobuf.js'
import { type YamlNode, yamlText } from '../values/yaml-text.js'
import { KINDS, MESSAGES } from './kubernetes-types.js'

/** The prefix of every object that Kubernetes stores as protobuf. */
const MAGIC = 'k8s\0'

interface KubernetesObject {
  readonly kind: string
  /** `namespace/name`, or just the name if the object has no namespace. */
  readonly name: string
  /** The object as `kubectl -o yaml` prints it. Unknown fields are listed by number. */
  readonly yaml: () => string
}

/**
 * A field descriptor, encoded as in `10:!*name.Type`:
 * - the field number, omitted if it is the previous number plus one
 * - `!` if the field is shown even when empty
 * - `*` for a list, `@` for a map with string keys
 * - the name, omitted if the fields are inlined into the enclosing message
 * - the type: `?` boolean, `#` integer, `~` bytes, `.Type` message, nothing for a string
 */
interface Field {
  readonly name: string
  readonly isShownEmpty: boolean
  readonly shape: string
  readonly type: string
}
const FIELD = /^(?:(\d+):)?(!?)([*@]?)(\w*)([?#~]|\.\w+|)$/

type Fields = ReadonlyMap<number, Field>

/** A line that starts with a space continues the previous line. */
const entriesIn = (table: string): [string, string[]][] =>
  table
    .trim()
    .replaceAll('\n ', ' ')
    .split('\n')
    .map((line) => line.split(' '))
    .map(([name = '', ...words]) => [name, words])

let messages: ReadonlyMap<string, string[]> | undefined
const known = new Map<string, Fields>()

function fieldsOf(message: string): Fields {
  const found = known.get(message)
  if (found !== undefined) return found
  messages ??= new Map(entriesIn(MESSAGES))
  const fields = new Map<number, Field>()
  let last = 0
  for (const word of messages.get(message) ?? []) {
    const [, number, sign, shape = '', name = '', type = ''] = FIELD.exec(word) ?? []
    last = number === undefined ? last + 1 : Number(number)
    fields.set(last, { name, isShownEmpty: sign === '!', shape, type })
  }
  known.set(message, fields)
  return fields
}

/** The message type of a kind; undefined = the kind is unknown. */
function failureText(apiVersion: string, kind: string): string | undefined {
  const [, kinds = []] = entriesIn(KINDS).find(([name]) => name === apiVersion) ?? []
  for (const word of kinds) {
    const [name, message = name] = word.split('=')
    if (name === kind) return message
  }
  return undefined
}

const bytesIn = (fields: readonly WireField[] | undefined, number: number): ByteString => {
  const value = fields?.find((field) => field.number === number)?.value
  return typeof value === 'string' ? value : ''
}
const textIn = (fields: readonly WireField[] | undefined, number: number): string =>
  toText(bytesIn(fields, number)) ?? ''

export const isKubernetes = (value: ByteString): boolean => value.startsWith(MAGIC)

/** Undefined = the value is not a Kubernetes object, or is corrupt. */
export function readKubernetes(value: ByteString): KubernetesObject | undefined {
  const wrapper = isKubernetes(value) ? readFields(value.slice(MAGIC.length)) : undefined
  const type = readFields(bytesIn(wrapper, 1))
  const [apiVersion, kind] = [textIn(type, 1), textIn(type, 2)]
  const raw = bytesIn(wrapper, 2)
  const fields = readFields(raw)
  if (wrapper === undefined || fields === undefined || kind === '') return undefined
  const metadata = readFields(bytesIn(fields, 1))
  const [name, namespace] = [textIn(metadata, 1), textIn(metadata, 3)]
  const yaml = (): string => {
    // Every stored kind has its metadata in field 1.
    const message = failureText(apiVersion, kind) ?? 'Unknown'
    const type: [string, YamlNode][] = [
      ['apiVersion', apiVersion],
      ['kind', kind],
    ]
    return yamlText(sorted(new Map([...type, ...messageNode(message, raw)])))
  }
  return { kind, name: namespace === '' ? name : `${namespace}/${name}`, yaml }
}

const LETTER = /^\p{L}/u
/** kubectl's sort order: letters come after all other characters. */
function compareNames(a: string, b: string): number {
  let at = 0
  while (at < a.length && a[at] === b[at]) at++
  const [left = '', right = ''] = [a.slice(at), b.slice(at)]
  if (left === '' || right === '') return left.length - right.length
  const order = Number(LETTER.test(left)) - Number(LETTER.test(right))
  return order === 0 ? (left < right ? -1 : 1) : order
}

const sorted = (node: ReadonlyMap<string, YamlNode>): Map<string, YamlNode> =>
  new Map([...node].sort(([a], [b]) => compareNames(a, b)))

function messageNode(message: string, bytes: ByteString): Map<string, YamlNode> {
  const node = new Map<string, YamlNode>()
  const fields = fieldsOf(message)
  for (const { number, value } of readFields(bytes) ?? []) {
    const field = fields.get(number)
    if (field === undefined) {
      if (!isOmitted(message, number)) node.set(`unknown field ${number}`, unknownNode(value))
    } else if (field.name === '') {
      for (const [name, inner] of messageNode(field.type.slice(1), String(value))) {
        node.set(name, inner)
      }
    } else addField(node, field, value)
  }
  for (const { name, isShownEmpty, shape } of fields.values()) {
    if (isShownEmpty && shape !== '' && !node.has(name)) node.set(name, null)
  }
  return sorted(node)
}

/** `managedFields` is longer than most objects, and kubectl hides it too. */
const isOmitted = (message: string, number: number): boolean =>
  message === 'ObjectMeta' && number === 17

const unknownNode = (value: WireField['value']): YamlNode =>
  typeof value === 'bigint'
    ? value
    : (numberedFields(value) ?? toText(value) ?? `base64:${toBase64(value)}`)

function addField(node: Map<string, YamlNode>, field: Field, value: WireField['value']): void {
  const { name, shape, type, isShownEmpty } = field
  const before = node.get(name)
  if (shape === '@') {
    const entry = readFields(String(value))
    const item = entry?.find(({ number }) => number === 2)?.value ?? ''
    const entries = before instanceof Map ? before : new Map<string, YamlNode>()
    entries.set(textIn(entry, 1), valueNode(type, item))
    node.set(name, sorted(entries))
  } else if (shape === '*') {
    node.set(name, [...(Array.isArray(before) ? before : []), valueNode(type, value)])
  } else {
    const isEmpty = value === '' || value === 0n
    if (isEmpty && !isShownEmpty && (!type.startsWith('.') || type.endsWith('Time'))) return
    node.set(name, valueNode(type, value))
  }
}

function valueNode(type: string, value: WireField['value']): YamlNode {
  if (typeof value === 'bigint') return type === '?' ? value !== 0n : BigInt.asIntN(64, value)
  if (type === '~') return toBase64(value)
  if (!type.startsWith('.')) return toText(value) ?? `base64:${toBase64(value)}`
  const name = type.slice(1)
  return Object.hasOwn(SPECIAL, name) ? (SPECIAL[name]?.(value) ?? null) : messageNode(name, value)
}

const numberIn = (fields: readonly WireField[] | undefined, number: number): bigint => {
  const value = fields?.find((field) => field.number === number)?.value
  return typeof value === 'bigint' ? BigInt.asIntN(64, value) : 0n
}

/** `null` = Go's zero time. */
function timeNode(bytes: ByteString, digits: number): YamlNode {
  const fields = readFields(bytes)
  const seconds = Number(numberIn(fields, 1))
  const time = new Date(seconds * 1000)
  if (bytes === '' || Number.isNaN(time.getTime())) return null
  const fraction = String(numberIn(fields, 2)).padStart(9, '0').slice(0, digits)
  return time.toISOString().replace(/\.\d+Z$/, digits === 0 ? 'Z' : `.${fraction}Z`)
}

/** Messages that have a custom JSON representation. */
const SPECIAL: Readonly<Record<string, (bytes: ByteString) => YamlNode>> = {
  Time: (bytes) => timeNode(bytes, 0),
  MicroTime: (bytes) => timeNode(bytes, 6),
  Quantity: (bytes) => textIn(readFields(bytes), 1) || '0',
  IntOrString: (bytes) => {
    const fields = readFields(bytes)
    return numberIn(fields, 1) === 0n ? numberIn(fields, 2) : textIn(fields, 3)
  },
  /** Embedded JSON. It can hold anything, so it is shown as text if it does not parse. */
  RawExtension: (bytes) => jsonNode(textIn(readFields(bytes), 1)),
  Duration: (bytes) => `${Number(numberIn(readFields(bytes), 1)) / 1e9}s`,
  Items: (bytes) => (readFields(bytes) ?? []).map(({ value }) => toText(String(value)) ?? ''),
}

function jsonNode(text: string): YamlNode {
  try {
    return nodeOfJson(JSON.parse(text))
  } catch {
    return text
  }
}

function nodeOfJson(value: unknown): YamlNode {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value
  if (typeof value === 'number') return Number.isSafeInteger(value) ? BigInt(value) : String(value)
  if (Array.isArray(value)) return value.map(nodeOfJson)
  return sorted(new Map(Object.entries(value ?? {}).map(([name, one]) => [name, nodeOfJson(one)])))
}
