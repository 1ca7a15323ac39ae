/**
 * Generates console/data/kubernetes/kubernetes-types.ts from the struct tags in the Kubernetes Go
 * modules: the field names, numbers and types of the objects that Kubernetes stores in etcd. Then
 * compares the console's YAML for each kind with the test data of those modules.
 * Needs Go, and the module proxy if the modules are not cached.
 */
import { deepStrictEqual } from 'node:assert'
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { rolldown } from 'rolldown'
import { parse } from 'yaml'
import { parseCommandLine } from '../lib/command-line.mjs'

const { release: version } = parseCommandLine({
  description:
    'Generates console/data/kubernetes/kubernetes-types.ts from the Go modules of Kubernetes.',
  usage: '[release]',
  positionals: {
    release: { type: 'string', default: 'v0.34.2', describe: 'version of k8s.io/api' },
  },
})
/** The `apiVersion` of each API group that has stored kinds, by its directory in k8s.io/api. */
const GROUPS = {
  core: 'v1',
  apps: 'apps/v1',
  batch: 'batch/v1',
  autoscaling: 'autoscaling/v2',
  networking: 'networking.k8s.io/v1',
  policy: 'policy/v1',
  rbac: 'rbac.authorization.k8s.io/v1',
  coordination: 'coordination.k8s.io/v1',
  discovery: 'discovery.k8s.io/v1',
  events: 'events.k8s.io/v1',
  storage: 'storage.k8s.io/v1',
  scheduling: 'scheduling.k8s.io/v1',
  node: 'node.k8s.io/v1',
  certificates: 'certificates.k8s.io/v1',
  admissionregistration: 'admissionregistration.k8s.io/v1',
  flowcontrol: 'flowcontrol.apiserver.k8s.io/v1',
}
/** Types with a custom JSON representation. The console decodes them by these names. */
const SPECIAL = new Set([
  'Time',
  'MicroTime',
  'Quantity',
  'IntOrString',
  'RawExtension',
  'Duration',
])
const SCALARS = new Set(['string', 'bool', 'int32', 'int64', 'int', '[]byte'])
/** Kinds that are skipped because they are never stored. */
const UNSTORED = new Set(['Binding', 'Eviction', 'PodStatusResult', 'RangeAllocation'])
const COLUMNS = 98

const moduleDirectory = (module) =>
  JSON.parse(execFileSync('go', ['mod', 'download', '-json', `${module}@${version}`], { cwd: '/' }))
    .Dir
const api = moduleDirectory('k8s.io/api')
const machinery = moduleDirectory('k8s.io/apimachinery')

/** A package's types: `{ fields }` for a struct, `{ is }` for a named map, slice or string. */
function typesOf(file) {
  const source = readFileSync(file, 'utf8')
  const types = new Map()
  for (const [, name, body] of source.matchAll(/^type (\w+) struct \{\n(.*?)^\}/gms)) {
    types.set(name, { fields: [...body.matchAll(/^\t(?!\/\/)(.+?)\s+`(.*)`/gm)].flatMap(fieldOf) })
  }
  for (const [, name, is] of source.matchAll(/^type (\w+) (map\[.*|\[\]\w+|string)$/gm)) {
    types.set(name, { is })
  }
  return types
}

function fieldOf([, declared, tags]) {
  const [, number] = /protobuf:"\w+,(\d+)/.exec(tags) ?? []
  const [, json = ''] = /json:"([^"]*)"/.exec(tags) ?? []
  if (number === undefined) return []
  const [name, ...options] = json.split(',')
  const words = declared.split(/\s+/)
  return [{ number: Number(number), name, options, type: words.at(-1) }]
}

const packages = new Map([
  ['metav1', typesOf(join(machinery, 'pkg/apis/meta/v1/types.go'))],
  ...Object.keys(GROUPS).map((group) => {
    const stable = group === 'autoscaling' ? 'v2' : 'v1'
    return [group, typesOf(join(api, group, stable, 'types.go'))]
  }),
])
const ALIASES = { v1: 'core', corev1: 'core', metav1: 'metav1' }

/** Resolves a field's Go type as written in the package `from`. */
function resolveType(from, written) {
  const type = written.replace(/^\*/, '')
  if (SCALARS.has(type)) return { kind: 'scalar', type }
  const [, item] = /^\[\](.*)$/.exec(type) ?? []
  if (item !== undefined) return { kind: 'list', of: resolveType(from, item) }
  const [, value] = /^map\[[^\]]*\](.*)$/.exec(type) ?? []
  if (value !== undefined) return { kind: 'map', of: resolveType(from, value) }
  const [, prefix, name] = /^(?:(\w+)\.)?(\w+)$/.exec(type)
  if (SPECIAL.has(name)) return { kind: 'message', name }
  const home = prefix === undefined ? from : (ALIASES[prefix] ?? prefix)
  const found = packages.get(home)?.get(name)
  if (found?.fields !== undefined) return { kind: 'message', name: shortName(home, name) }
  // A named slice type is encoded as a message that wraps its items.
  if (found?.is?.startsWith('map')) return resolveType(home, found.is)
  if (found?.is?.startsWith('[]')) return { kind: 'message', name: 'Items' }
  return { kind: 'scalar', type: 'string' }
}

const wanted = new Map()
const owners = new Map()
/** If two packages use a name, the second one's is prefixed with its package. */
function shortName(home, name) {
  const owner = owners.get(name) ?? home
  owners.set(name, owner)
  const short = owner === home ? name : `${home}${name}`
  if (!wanted.has(short)) {
    wanted.set(short, undefined)
    wanted.set(short, textOf(home, packages.get(home).get(name)))
  }
  return short
}

const MARKS = { string: '', bool: '?', int32: '#', int64: '#', int: '#', '[]byte': '~' }
const markOf = (type) => (type.kind === 'message' ? `.${type.name}` : MARKS[type.type])

function textOf(home, { fields }) {
  let last = 0
  const words = fields.flatMap(({ number, name, options, type }) => {
    // kubectl hides this field too.
    if (name === 'managedFields') return []
    const resolved = resolveType(home, type)
    const isInline = options.includes('inline') || name === ''
    const isShownEmpty =
      (type.startsWith('*') && resolved.kind === 'scalar') ||
      !options.includes('omitempty') ||
      (type.endsWith('Time') && !type.startsWith('*') && !options.includes('omitzero'))
    const isPlain = isInline || (resolved.kind === 'message' && !/Time$/.test(resolved.name))
    const numberPrefix = number === last + 1 ? '' : `${number}:`
    last = number
    const shape = { list: '*', map: '@' }[resolved.kind] ?? ''
    const mark = markOf(shape === '' ? resolved : resolved.of)
    return [
      `${numberPrefix}${isShownEmpty && !isPlain ? '!' : ''}${shape}${isInline ? '' : name}${mark}`,
    ]
  })
  return words.join(' ')
}

const kinds = []
for (const [group, types] of packages) {
  if (group === 'metav1') continue
  for (const [name, { fields }] of types) {
    const isStored = fields?.some(
      ({ type, number }) => type === 'metav1.ObjectMeta' && number === 1,
    )
    if (isStored && !UNSTORED.has(name)) kinds.push([group, name, shortName(group, name)])
  }
}

// For all other kinds, only the metadata can be decoded.
wanted.set('Unknown', 'metadata.ObjectMeta')

const wrapped = (line) => {
  const lines = ['']
  for (const word of line.split(' ')) {
    const longer = lines.at(-1) === '' ? word : `${lines.at(-1)} ${word}`
    if (longer.length > COLUMNS) lines.push(` ${word}`)
    else lines[lines.length - 1] = longer
  }
  return lines.join('\n')
}
const groupLines = Object.entries(GROUPS).map(([group, apiVersion]) => {
  const names = kinds.filter(([of]) => of === group)
  return `${apiVersion} ${names.map(([, kind, short]) => (kind === short ? kind : `${kind}=${short}`)).join(' ')}`
})
const typeLines = [...wanted]
  .sort(([a], [b]) => (a < b ? -1 : 1))
  .map(([name, text]) => `${name} ${text}`)
const target = resolve(import.meta.dirname, '../../console/data/kubernetes/kubernetes-types.ts')
writeFileSync(
  target,
  `/** Written by tools/generate/kubernetes-types.mjs; kubernetes-object.ts says how it is read. */

/** The kinds that are described, by \`apiVersion\`. */
export const KINDS = \`
${groupLines.map(wrapped).join('\n')}
\`

/** The fields of each message. */
export const MESSAGES = \`
${typeLines.map((line) => wrapped(line.trimEnd())).join('\n')}
\`
`,
)
console.log(`${kinds.length} kinds, ${wanted.size} messages`)

const bundle = await rolldown({ input: resolve(target, '../kubernetes-object.ts') })
const program = resolve(import.meta.dirname, '../../.tmp/kubernetes-object.mjs')
await bundle.write({ file: program })
await bundle.close()
const { readKubernetes } = await import(program)
const testdata = join(api, 'testdata', 'HEAD')
let wrong = 0
for (const [group, kind] of kinds) {
  const apiVersion = GROUPS[group]
  const name = `${apiVersion.includes('/') ? apiVersion.replace('/', '.') : `core.${apiVersion}`}.${kind}`
  const file = join(testdata, name)
  if (!existsSync(`${file}.pb`)) continue
  const theirs = parse(readFileSync(`${file}.yaml`, 'utf8'), (key, value) =>
    key === 'managedFields' ? undefined : value,
  )
  const ours = readKubernetes(readFileSync(`${file}.pb`, 'latin1'))?.yaml() ?? ''
  try {
    deepStrictEqual(parse(ours), theirs)
  } catch (error) {
    wrong++
    console.log(name, error.message.slice(0, 1500))
  }
}
console.log(`${wrong} kinds differ from Kubernetes' own YAML`)
process.exitCode = wrong === 0 ? 0 : 1
