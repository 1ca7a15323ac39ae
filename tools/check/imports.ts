/** Checks the imports of src/: the order of the layers, and cycles between files or directories. */
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative, resolve, sep } from 'node:path'
import { INDEPENDENT_PARTS, INJECTED, LAYERS } from './layers.js'

const LAYER_OF = new Map(LAYERS.map((layer) => [layer.directory, layer]))
/** The layers that implement the ports. Code that uses only ports may not import them. */
const PORT_IMPLEMENTATIONS = ['runtime', 'platform', 'net']
/** A relative import of any kind: static, dynamic, type-only, or a re-export. */
const IMPORT = /(?:\bfrom |\bimport |\bimport\(\s*)'(\.[^']+)'/g

/** A relative path with forward slashes on every system. */
export const pathBelow = (root: string, path: string): string =>
  relative(root, path).replaceAll(sep, '/')

/** One import. Both paths are relative to src/. */
export interface Import {
  readonly from: string
  readonly to: string
}

export function sourceFiles(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile() && /\.(ts|mts|mjs)$/.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name))
    .sort()
}

export function importsOf(src: string): Import[] {
  return sourceFiles(src).flatMap((file) =>
    Array.from(readFileSync(file, 'utf8').matchAll(IMPORT), ([, path = '']) => ({
      from: pathBelow(src, file),
      to: pathBelow(src, resolve(dirname(file), path)).replace(/\.js$/, '.ts'),
    })),
  )
}

/** The imports that break the rules of layers.ts, each with the reason. */
export function layerViolations(imports: readonly Import[]): string[] {
  return imports.flatMap(({ from, to }) => {
    const reason = violationOf(from, to)
    return reason === undefined ? [] : [`src/${from} imports src/${to}: ${reason}`]
  })
}

function violationOf(from: string, to: string): string | undefined {
  if (!/\.(ts|json)$/.test(to)) return 'relative imports end in .js'
  const [own, target] = [from, to].map((path) => LAYER_OF.get(path.split('/')[0] ?? ''))
  // The package's entry point, src/index.ts, is above every layer.
  if (own === undefined) return undefined
  if (target === undefined) return 'the target is in no layer'
  if (own === target) {
    const [part = '', targetPart] = [from, to].map((path) => dirname(path).split('/')[1])
    const mayImportSiblings = INDEPENDENT_PARTS[own.directory]?.includes(part) ?? true
    return mayImportSiblings || part === targetPart ? undefined : 'the two parts are independent'
  }
  if (own.pure === 'ports only' && PORT_IMPLEMENTATIONS.includes(target.directory))
    return 'use a port'
  if (INJECTED[own.directory]?.includes(target.directory)) return 'declare an interface instead'
  return target.level < own.level ? undefined : `level ${target.level} is not below ${own.level}`
}

/** Cycles between files, each as `a -> b -> a`. */
export function importCycles(imports: readonly Import[]): string[] {
  const targets = new Map<string, Set<string>>()
  for (const { from, to } of imports) targets.set(from, (targets.get(from) ?? new Set()).add(to))
  const cycles: string[] = []
  const finished = new Set<string>()
  const path: string[] = []
  const visit = (node: string): void => {
    if (finished.has(node)) return
    const start = path.indexOf(node)
    if (start !== -1) {
      cycles.push([...path.slice(start), node].join(' -> '))
      return
    }
    path.push(node)
    for (const target of targets.get(node) ?? []) visit(target)
    path.pop()
    finished.add(node)
  }
  for (const node of targets.keys()) visit(node)
  return cycles
}

/** Cycles between directories that have the same parent, at any depth. */
export function directoryCycles(imports: readonly Import[]): string[] {
  return importCycles(imports.flatMap(betweenSiblings))
}

/** The import as an edge between the two directories at which its paths diverge. */
function betweenSiblings({ from, to }: Import): Import[] {
  const [source, target] = [dirname(from).split('/'), dirname(to).split('/')]
  const depth = source.findIndex((name, index) => name !== target[index])
  if (depth === -1 || depth >= target.length) return []
  return [{ from: source.slice(0, depth + 1).join('/'), to: target.slice(0, depth + 1).join('/') }]
}
