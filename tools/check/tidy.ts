/** House rules that no linter knows: layers, purity, banned words. Run as a test (test/tidy.test.ts). */
import { readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { HANDED_IN, LAYERS, PARTS_APART } from './layers.js'

const LAYER_OF = new Map(LAYERS.map((layer) => [layer.folder, layer]))
/** The program's entry points stand above every folder. */
const TOP_LEVEL = 9
/** `ports/` holds types only, so every layer above `wire/` may name them. */
const TYPES_FOR_ALL = 'ports'
/** The layers that do the real work of the ports: code that knows only ports does not import them. */
const WORLD = ['runtime', 'platform', 'net']
const LINE_COLUMNS_MAX = 100
/** What the formatter cannot break: addresses, imports, and a text that stands alone on its line. */
const MAY_BE_LONG = /https?:\/\/|^\s*(import|export) |^\s*(return )?[`'].*[`'],?$/

/** What a package exports, ports and what stands behind them, and the tools, whose folders say which. */
const MAY_SHARE_ITS_NAME = /(^|\/)index\.ts$|^ports\/|^app\/(ctl|ctl-v2|utl)\//

/** In comments too. */
const UNFINISHED = /\bTODO\b|\bFIXME\b|\bXXX\b/

/** The reader must be able to open what a comment cites. */
const UNREADABLE_SOURCE = /\(facts: /

const BANNED: readonly { readonly pattern: RegExp; readonly instead: string }[] = [
  { pattern: /@ts-(ignore|nocheck)/, instead: 'a type that is true' },
  { pattern: /\bas any\b|: any\b|<any>/, instead: 'unknown and a check' },
  { pattern: /\bconsole\.(log|error|warn)\b/, instead: 'the Log port' },
  { pattern: /from 'node:timers/, instead: 'platform/timers.ts' },
  { pattern: /\blocaleCompare\b|\btoLocale/, instead: 'bytewise comparison' },
]
const BANNED_BELOW_PLATFORM: readonly { readonly pattern: RegExp; readonly instead: string }[] = [
  {
    pattern: /\bDate\.now\b|\bnew Date\(\)|\bperformance\.now\b|\bhrtime\b/,
    instead: 'the Clock port',
  },
  { pattern: /\bMath\.random\b|\brandomBytes\b/, instead: 'the Entropy port' },
  {
    pattern: /\bset(Timeout|Interval|Immediate)\b|\bqueueMicrotask\b/,
    instead: 'the Scheduler port',
  },
  { pattern: /from 'node:/, instead: 'a port' },
]

/**
 * Node's own timers fire at once when the delay is long, and delays from flags can be. `net/` stands
 * beside `platform/` and waits only as long as its constants say.
 */
const OWN_TIMER = /(?<![.\w#])set(?:Timeout|Interval)\(/
const TIMERS = 'platform/timers'
const MAY_USE_NODES_TIMERS = ['net']

/** What a line imports, types and lazy imports too. */
const IMPORTED = /(?:from |import |import\()'(\.[^']+)'/

/** Answers to HTTP/1 requests are written in one place. A thread of its own imports nothing of `net/`. */
const OWN_ANSWER = /\.writeHead\(/
const MAY_WRITE_ANSWERS = /^(net\/http1|platform)\//

/** One broken rule, as `file:line: what`. */
export type Finding = string

export function sourceFiles(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile() && /\.(ts|mts|mjs)$/.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name))
    .sort()
}

const folderOf = (src: string, file: string): string => relative(src, file).split('/')[0] ?? ''
/** The folder and the part of it that a file is in; the part is empty for a file of the folder itself. */
function partOf(src: string, file: string): readonly [folder: string, part: string] {
  const [folder = '', part = '', ...rest] = relative(src, file).split('/')
  return [folder, rest.length === 0 ? '' : part]
}
const isComment = (line: string): boolean => /^\s*(\*|\/\/|\/\*)/.test(line)

/** Checks every file of `src`. */
export function tidySource(src: string): Finding[] {
  return [...sameNames(src), ...sourceFiles(src).flatMap((file) => tidyFile(src, file))]
}

/** Files that share a name: a search, a stack and an editor's tab show little more than that. */
function sameNames(src: string): Finding[] {
  const found = new Map<string, string>()
  return sourceFiles(src).flatMap((file) => {
    const [name, path] = [basename(file), relative(src, file)]
    if (MAY_SHARE_ITS_NAME.test(path)) return []
    const first = found.get(name)
    found.set(name, path)
    return first === undefined ? [] : [`src/${path}:1: named as ${first}; say what it is`]
  })
}

function tidyFile(src: string, file: string): Finding[] {
  const folder = folderOf(src, file)
  const layer = LAYER_OF.get(folder)
  const name = relative(dirname(src), file)
  if (layer === undefined && folder !== relative(src, file))
    return [`${name}:1: folder has no level`]
  const findings: Finding[] = []
  const text = readFileSync(file, 'utf8')
  const lines = text.split('\n')
  const hasTimers =
    MAY_USE_NODES_TIMERS.includes(folder) ||
    file.endsWith(`${TIMERS}.ts`) ||
    /\/timers\.js'/.test(text)
  lines.forEach((line, at) => {
    const where = `${name}:${at + 1}`
    if (line.length > LINE_COLUMNS_MAX && !MAY_BE_LONG.test(line)) {
      findings.push(`${where}: longer than ${LINE_COLUMNS_MAX} columns`)
    }
    if (UNREADABLE_SOURCE.test(line))
      findings.push(`${where}: cites what is not here; say the fact`)
    if (UNFINISHED.test(line)) findings.push(`${where}: unfinished; finish it, or say so in README`)
    for (const { pattern, instead } of BANNED) {
      if (!isComment(line) && pattern.test(line))
        findings.push(`${where}: ${pattern.source}; use ${instead}`)
    }
    if (!isComment(line) && OWN_ANSWER.test(line) && !MAY_WRITE_ANSWERS.test(relative(src, file)))
      findings.push(`${where}: ${OWN_ANSWER.source}; use net/http1/response/send.ts`)
    if (!hasTimers && !isComment(line) && OWN_TIMER.test(line))
      findings.push(`${where}: ${OWN_TIMER.source}; import it from ${TIMERS}.js`)
    if (layer !== undefined && layer.pure !== '' && !isComment(line)) {
      for (const { pattern, instead } of BANNED_BELOW_PLATFORM) {
        if (pattern.test(line)) findings.push(`${where}: ${pattern.source}; use ${instead}`)
      }
    }
    const imported = IMPORTED.exec(line)?.[1]
    if (imported !== undefined) findings.push(...checkImport(src, file, imported, where))
  })
  return findings
}

function checkImport(src: string, file: string, imported: string, where: string): Finding[] {
  if (!/\.(js|json)$/.test(imported)) return [`${where}: local imports end in .js`]
  const [from, part] = partOf(src, file)
  const [target, targetPart] = partOf(src, resolve(dirname(file), imported))
  const own = LAYER_OF.get(from)
  const level = own?.level ?? TOP_LEVEL
  const targetLevel = LAYER_OF.get(target)?.level
  if (targetLevel === undefined) return []
  if (target === from) {
    const above = PARTS_APART[from]
    if (above === undefined || part === targetPart || above.includes(part)) return []
    return [`${where}: ${from}/${part} imports ${from}/${targetPart}, which stands beside it`]
  }
  if (target === TYPES_FOR_ALL && level >= 2) return []
  if (own?.pure === 'ports only' && WORLD.includes(target))
    return [`${where}: ${from} imports ${target}; it knows only ports`]
  if (HANDED_IN[from]?.includes(target))
    return [`${where}: ${from} imports ${target}; it declares what it needs of it`]
  return targetLevel < level
    ? []
    : [`${where}: ${from} (${level}) imports ${target} (${targetLevel})`]
}

/** Import cycles between files of `src`, those of types too; each as `a -> b -> a`. */
export function importCycles(src: string): string[] {
  const edges = new Map<string, string[]>()
  for (const file of sourceFiles(src)) {
    const text = readFileSync(file, 'utf8')
    const targets = [...text.matchAll(/^(?:import|export) [^']*from '(\.[^']+)'/gm)].map(
      ([, path = '']) => resolve(dirname(file), path).replace(/\.js$/, '.ts'),
    )
    edges.set(file, targets)
  }
  const cycles: string[] = []
  const state = new Map<string, 'open' | 'done'>()
  const path: string[] = []
  const visit = (file: string): void => {
    if (state.get(file) === 'done') return
    if (state.get(file) === 'open') {
      cycles.push(
        [...path.slice(path.indexOf(file)), file].map((one) => relative(src, one)).join(' -> '),
      )
      return
    }
    state.set(file, 'open')
    path.push(file)
    for (const target of edges.get(file) ?? []) if (edges.has(target)) visit(target)
    path.pop()
    state.set(file, 'done')
  }
  for (const file of edges.keys()) visit(file)
  return cycles
}
