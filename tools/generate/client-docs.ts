/** Generates docs/reference/client-api.md from the sources of the package's entry points. */
import { join } from 'node:path'
import type { ESTree } from 'rolldown/utils'
import { METHODS } from '../../src/client/methods.js'
import { type Declaration, SourceModule } from './declarations.js'
import { generatedNotice, paragraphs, table } from './markdown.js'

/** The source of each entry point, by its key in the `exports` of package.json. */
export const ENTRY_POINTS: Readonly<Record<string, string>> = {
  './client': 'src/client/index.ts',
  './client/grpc-js': 'src/client/grpc-js.ts',
  '.': 'src/index.ts',
}

const INTRODUCTION = `This page lists everything that the package exports to Node.js programs, with TypeScript signatures. For an introduction with examples, see the guides to the [client](../develop/client.md) and to [embedding a member](../develop/embedding.md).

An export marked "type only" can be imported with \`import type\`. Instances of such a class are returned by other methods; you do not construct them.

Only what this page lists is stable. The type declarations also show internal members, which may change in any release.`

const SUPPORTING = `These types appear in the signatures above, but cannot be imported by name. Request and response types, such as \`WatchResponse\`, are the messages of the [gRPC API](grpc-api.md) with field names in camelCase.`

/** Summaries of the exports and class members whose doc comment is missing or only a caveat. */
const DESCRIPTIONS: Readonly<Record<string, string>> = {
  CallOptions: 'Options of one call through `EtcdClient`.',
  CampaignOptions: 'Options of `Election.campaign`.',
  Change: 'One event of a watch.',
  'Changes.[Symbol.asyncIterator]': 'Yields each change. Use it with `for await`.',
  'ClientError.constructor': 'Creates an error from a gRPC status and message.',
  'ClientError.name': 'The name of the error class.',
  ClientOptions: 'Connection settings of a client.',
  Clock: 'A source of time for an embedded member.',
  Entropy: 'A source of randomness for an embedded member.',
  'Entry.keyBytes': 'The key as bytes.',
  'Entry.valueBytes': 'The value as bytes.',
  'EtcdClient.endpoints': 'The current endpoints.',
  'EtcdClient.setEndpoints': 'Replaces the endpoints.',
  'KeepAlive.[Symbol.asyncIterator]': 'Yields the responses to renewals.',
  KeepAliveOptions: 'Options of `EtcdClient.keepAlive`.',
  'Lease.id': 'The ID of the lease.',
  ListOptions: 'Options of `SimpleClient.list` and `SimpleClient.scan`.',
  'Lock.release': 'Releases the lock, so that the next waiter acquires it.',
  LockOptions: 'Options of `SimpleClient.lock` and `SimpleClient.tryLock`.',
  LogFields: 'The structured fields of a log line.',
  METHODS: 'The methods of the gRPC API, for `EtcdClient.call` and `EtcdClient.stream`.',
  Operation: 'One operation of a transaction.',
  overGrpcJs:
    'Wraps a `@grpc/grpc-js` client for the option `transport`, so that calls use its interceptors, HTTP proxies and tracing.',
  PutOptions: 'Options of `SimpleClient.put`.',
  ReadOptions: 'Options of `SimpleClient.get` and `SimpleClient.count`.',
  RegisterOptions: 'Options of `SimpleClient.register`.',
  'SimpleClient.constructor': 'Creates a client, as `connect` does.',
  'SimpleClient.count': 'Counts keys without transferring them.',
  SimpleClientOptions: 'Options of `connect`.',
  TransactOptions: 'Options of `SimpleClient.transact`.',
  Transaction: 'The argument of `SimpleClient.txn`.',
  TransactionResult: 'The result of `SimpleClient.txn`.',
  WatchKeysOptions: 'Options of `SimpleClient.watch`.',
  WatchOptions: 'Options of `EtcdClient.watch`.',
}

/** The members for callers, in classes whose other public members serve the client itself. */
const CALLER_MEMBERS: Readonly<Record<string, readonly string[]>> = {
  Watch: ['created', 'requestProgress', 'cancel', '[Symbol.asyncIterator]'],
  KeepAlive: ['cancel', '[Symbol.asyncIterator]'],
  LeaseLife: ['lost'],
}

/** Modules whose types are wire-level details. The gRPC reference describes the messages. */
const WIRE_LEVEL = /[\\/]src[\\/](?:wire|base)[\\/]/

/** Longer parameter lists get one line per parameter. */
const INLINE_LENGTH_MAX = 60

interface Section {
  readonly text: string
  /** The signatures in the section, which are searched for supporting types. */
  readonly code: string
}

/** Throws if there is no description, so that new exports get one. */
function description(name: string, doc: string): string {
  const text = `${DESCRIPTIONS[name] ?? ''} ${doc}`.trim()
  if (text === '') throw new Error(`${name} is public and needs a doc comment`)
  return text
}

const codeBlock = (code: string): string => `\`\`\`ts\n${code}\n\`\`\``

type Callable = ESTree.Function | ESTree.ArrowFunctionExpression

/** The type parameters, parameters and return type. A default value makes a parameter optional. */
function signature(module: SourceModule, callable: Callable): string {
  const textOf = (node?: ESTree.Node | null): string => (node ? module.textOf(node) : '')
  const parameters = callable.params.map((parameter) => {
    const isOptional = parameter.type === 'AssignmentPattern'
    const target = isOptional ? parameter.left : parameter
    if (target.type !== 'Identifier' && target.type !== 'ObjectPattern') return textOf(target)
    const name = target.type === 'Identifier' ? target.name : 'options'
    const mark = isOptional || target.optional ? '?' : ''
    return `${name}${mark}${textOf(target.typeAnnotation)}`
  })
  const inline = parameters.join(', ')
  const list = inline.length > INLINE_LENGTH_MAX ? `\n  ${parameters.join(',\n  ')},\n` : inline
  return `${textOf(callable.typeParameters)}(${list})${textOf(callable.returnType)}`
}

function memberSection(
  { name: owner, module }: Declaration,
  member: ESTree.ClassElement,
  isTypeOnly: boolean,
): readonly Section[] {
  if (member.type !== 'MethodDefinition' && member.type !== 'PropertyDefinition') return []
  if (member.key.type === 'PrivateIdentifier' || (member.accessibility ?? 'public') !== 'public')
    return []
  const name = member.computed ? `[${module.textOf(member.key)}]` : module.textOf(member.key)
  if (name.includes('nodejs.util.inspect')) return []
  if (isTypeOnly && (member.static || name === 'constructor')) return []
  if (CALLER_MEMBERS[owner]?.includes(name) === false) return []
  const typeEnd = (('typeAnnotation' in member && member.typeAnnotation) || member).end
  const modifier = member.static ? 'static ' : ''
  const code =
    member.type === 'MethodDefinition'
      ? `${modifier}${member.kind === 'get' ? 'get ' : ''}${name}${signature(module, member.value)}`
      : module.textOf({ start: member.start, end: typeEnd })
  const about = description(`${owner}.${name}`, module.docOf(member))
  return [{ code, text: paragraphs([`#### ${owner}.${name}`, codeBlock(code), about]) }]
}

function methodsTable(): string {
  const rows = Object.entries(METHODS).map(([name, { path }]) => {
    const method = path.slice(path.lastIndexOf('.') + 1).replace('/', '.')
    const anchor = method.toLowerCase().replace('.', '')
    return [`\`METHODS.${name}\``, `[${method}](grpc-api.md#${anchor})`]
  })
  return table(['Property', 'gRPC method'], rows)
}

function codeOf({ name, module, node }: Declaration): string {
  if (node.type === 'FunctionDeclaration') return `function ${name}${signature(module, node)}`
  if (node.type !== 'VariableDeclaration') return module.textOf(node)
  const value = node.declarations[0]?.init
  if (value?.type !== 'ArrowFunctionExpression') return module.textOf(node)
  return `function ${name}${signature(module, value)}`
}

function bodyOf(declaration: Declaration, isTypeOnly: boolean): Section {
  const { name, node } = declaration
  if (name === 'METHODS') return { code: '', text: methodsTable() }
  if (name === 'EtcdSettings') {
    const text =
      'It has one optional property per [server flag](configuration.md), named in camelCase: `dataDir` for `--data-dir`.'
    return { code: '', text }
  }
  if (node.type !== 'ClassDeclaration') {
    const code = codeOf(declaration)
    return { code, text: codeBlock(code) }
  }
  const members = node.body.body.flatMap((one) => memberSection(declaration, one, isTypeOnly))
  return {
    code: members.map(({ code }) => code).join('\n'),
    text: paragraphs(members.map(({ text }) => text)),
  }
}

/** The declarations that the signatures of a section mention. */
function mentionedBy({ module }: Declaration, { code }: Section): readonly Declaration[] {
  const names = code.replace(/\/\*[\s\S]*?\*\//g, '').match(/\b[A-Z]\w+/g) ?? []
  return names
    .flatMap((name) => module.find(name) ?? [])
    .filter((found) => !WIRE_LEVEL.test(found.module.path))
}

const byName = (left: Readonly<{ name: string }>, right: Readonly<{ name: string }>): number =>
  left.name.toLowerCase() < right.name.toLowerCase() ? -1 : 1

function entryPointSection(subpath: string, file: string, used: Map<Declaration, Section>): string {
  const module = SourceModule.load(join(import.meta.dirname, '../..', file))
  const exports = module.exports.toSorted(byName)
  const sections = exports.map(({ name, isTypeOnly }) => {
    const declaration = module.find(name)
    if (declaration === undefined) throw new Error(`${file}: cannot find ${name}`)
    const body = bodyOf(declaration, isTypeOnly)
    used.set(declaration, body)
    const about = `${isTypeOnly ? '*Type only.* ' : ''}${description(name, declaration.doc)}`
    return paragraphs([`### ${name}`, about, body.text])
  })
  const index = exports.map(({ name }) => `[${name}](#${name.toLowerCase()})`).join(', ')
  return paragraphs([`## etcd-server${subpath.slice(1)}`, `Exports: ${index}.`, ...sections])
}

/** Sections for the types that the exports mention, directly or through other such types. */
function supportingSections(exported: ReadonlyMap<Declaration, Section>): readonly string[] {
  const all = new Map(exported)
  // Iteration over a Map also visits the entries that the loop adds.
  for (const [declaration, section] of all) {
    for (const found of mentionedBy(declaration, section)) {
      if (!all.has(found)) all.set(found, bodyOf(found, true))
    }
  }
  return [...all]
    .filter(([declaration]) => !exported.has(declaration))
    .toSorted(([left], [right]) => byName(left, right))
    .map(([{ name, doc }, { text }]) => paragraphs([`### ${name}`, doc, text]))
}

/** The whole page. */
export function clientPage(): string {
  const exported = new Map<Declaration, Section>()
  const entryPoints = Object.entries(ENTRY_POINTS).map(([subpath, file]) =>
    entryPointSection(subpath, file, exported),
  )
  return `${paragraphs([
    '# Node.js API',
    generatedNotice('client-docs.ts', 'test/docs/generated.test.ts'),
    INTRODUCTION,
    ...entryPoints,
    '## Supporting types',
    SUPPORTING,
    ...supportingSections(exported),
  ])}\n`
}
