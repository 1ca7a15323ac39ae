/** Project rules for source lines that no linter checks. test/tidy.test.ts runs them. */
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pathBelow, sourceFiles } from './imports.js'
import { LAYERS } from './layers.js'

const LINE_COLUMNS_MAX = 100
/** Lines that the formatter cannot break: URLs, imports, and a string on a line of its own. */
const UNBREAKABLE = /https?:\/\/|^\s*(import|export) |^\s*(return )?[`'].*[`'],?$/
const FILES_PER_DIRECTORY_MAX = 32

interface Rule {
  readonly pattern: RegExp
  readonly instead: string
  /** Whether the rule holds for a file, given its path below src/ and its content. Default: yes. */
  readonly appliesTo?: (path: string, content: string) => boolean
}

const layerOf = (path: string) => LAYERS.find(({ directory }) => path.startsWith(`${directory}/`))
const isPure = (path: string): boolean => Boolean(layerOf(path)?.pure)

const RUNTIME_INTERNALS: readonly RegExp[] = [
  /setFlagsFromString|runInNewContext|\bprocess\.binding\b|Module\.wrap/,
  /\b_(handle|parent|sharedCreds|readableState|writableState|extensions)\b/,
  /\bkBuffer|getOwnPropertySymbols|\.push = /,
  /\bBuffer\.prototype\b|\b(latin1|base64|utf8|ascii|hex|ucs2)(Slice|Write)\b/,
]

/** These also hold for comments. */
const TEXT_RULES: readonly Rule[] = [
  { pattern: /\b(TODO|FIXME|XXX)\b/, instead: 'finished code, or a limitation in the manual' },
  { pattern: /\(facts: /, instead: 'the fact itself, or a public source' },
  { pattern: /@ts-(ignore|nocheck)/, instead: 'a correct type' },
]

const CODE_RULES: readonly Rule[] = [
  { pattern: /\bas any\b|: any\b|<any>/, instead: 'unknown and a check' },
  { pattern: /\bconsole\.(log|error|warn)\b/, instead: 'the Log port' },
  { pattern: /from 'node:timers/, instead: 'platform/timers.ts' },
  { pattern: /\blocaleCompare\b|\btoLocale/, instead: 'bytewise comparison' },
  { pattern: /(^|[{,])\s*\.\.\.\{ /, instead: 'the properties themselves' },
  // A spread of `[a, b].map(…)` and a rest parameter `...[a, b]: T` are allowed.
  { pattern: /\.\.\.\[([^[\]]|\[[^[\]]*\])*\][,)\]]/, instead: 'the elements themselves' },
  {
    pattern: /\bDate\.now\b|\bnew Date\(\)|\bperformance\.now\b|\bhrtime\b/,
    instead: 'the Clock port',
    appliesTo: isPure,
  },
  { pattern: /\bMath\.random\b|\brandomBytes\b/, instead: 'the Entropy port', appliesTo: isPure },
  {
    pattern: /\bset(Timeout|Interval|Immediate)\b|\bqueueMicrotask\b/,
    instead: 'the Scheduler port',
    appliesTo: isPure,
  },
  // `dirname` only computes with a string, and knows the separators of Windows.
  { pattern: /(?<!import \{ dirname \} )from 'node:/, instead: 'a port', appliesTo: isPure },
  {
    // Node's timers fire immediately if the delay exceeds 2^31 ms, as a delay from a flag can.
    // net/ and runtime/ may not import platform/, and their delays are constants.
    pattern: /(?<![.\w#])set(?:Timeout|Interval)\(/,
    instead: 'platform/timers.ts',
    appliesTo: (path, content) =>
      !/^(net|runtime)\/|^platform\/timers\.ts$/.test(path) && !content.includes("/timers.js'"),
  },
  {
    pattern: new RegExp(RUNTIME_INTERNALS.map(({ source }) => source).join('|')),
    instead: 'a documented API, or a module in runtime/ with a fallback',
    appliesTo: (path) => !path.startsWith('runtime/'),
  },
  {
    pattern:
      /\binstanceof (Error|RangeError|TypeError|Object|Promise|Array|ArrayBuffer|Uint8Array)\b/,
    instead: 'base/any-realm.ts, which also works under Jest',
    appliesTo: (path) => path !== 'base/any-realm.ts',
  },
  {
    pattern: /\bnew Worker\(/,
    instead: 'platform/start-worker.ts',
    appliesTo: (path) => path !== 'platform/start-worker.ts',
  },
  {
    // platform/ may not import net/.
    pattern: /\.writeHead\(/,
    instead: 'the response functions of net/http1',
    appliesTo: (path) => !/^(net\/http1|platform)\//.test(path),
  },
]

const isComment = (line: string): boolean => /^\s*(\*|\/\/|\/\*)/.test(line)

/** Checks every file below `src`. Each finding has the form `file:line: problem`. */
export function tidySource(src: string): string[] {
  return sourceFiles(src).flatMap((file) =>
    tidyFile(pathBelow(src, file), readFileSync(file, 'utf8')),
  )
}

function tidyFile(path: string, content: string): string[] {
  if (path.includes('/') && layerOf(path) === undefined) return [`src/${path}:1: in no layer`]
  const allRules = [...TEXT_RULES, ...CODE_RULES].filter(
    ({ appliesTo }) => appliesTo?.(path, content) ?? true,
  )
  return content.split('\n').flatMap((line, index) => {
    const problems = (isComment(line) ? TEXT_RULES : allRules)
      .filter(({ pattern }) => pattern.test(line))
      .map(({ pattern, instead }) => `${pattern.source}; use ${instead}`)
    if (line.length > LINE_COLUMNS_MAX && !UNBREAKABLE.test(line))
      problems.push(`longer than ${LINE_COLUMNS_MAX} columns`)
    return problems.map((problem) => `src/${path}:${index + 1}: ${problem}`)
  })
}

/** The directories below `root` that have too many source files and need subdirectories. */
export function oversizedDirectories(root: string): string[] {
  const counts = new Map<string, number>()
  for (const directory of sourceFiles(root).map((file) => dirname(file)))
    counts.set(directory, (counts.get(directory) ?? 0) + 1)
  return [...counts]
    .filter(([, count]) => count > FILES_PER_DIRECTORY_MAX)
    .map(([directory, count]) => `${directory}: ${count} files`)
}

/** The files below these directories of `root`, with one of these extensions. */
const filesIn = (root: string, directories: readonly string[], extension: RegExp): string[] =>
  directories
    .flatMap((name) => readdirSync(join(root, name), { recursive: true, withFileTypes: true }))
    .filter(({ name }) => extension.test(name))
    .map((entry) => join(entry.parentPath, entry.name))

/**
 * The scripts in `bench/` that no npm script, page, test or other script names by a path from its own
 * directory or from `root`.
 */
export function unusedBenchScripts(root: string): string[] {
  const users = filesIn(root, ['bench', 'docs', 'test/suites/soak'], /\.(md|mjs)$/)
  const used = new Set(
    [join(root, 'package.json'), ...users].flatMap((user) =>
      (readFileSync(user, 'utf8').match(/[\w./-]+\.mjs/g) ?? [])
        .flatMap((path) => [join(dirname(user), path), join(root, path)])
        .filter((file) => file !== user),
    ),
  )
  return sourceFiles(join(root, 'bench'))
    .filter((file) => !used.has(file))
    .map((file) => pathBelow(root, file))
}

/** A release of this project before 1.0, but not a part of an IP address. */
const EARLY_RELEASE = /(?<![\w.])0\.[1-9]\d?\.\d(?!\.?\d)/

/** The files that may name such a release: code that reads its stored data, and its upgrade steps. */
export const EARLY_RELEASE_FILES: readonly string[] = [
  'docs/operate/upgrade.md',
  'docs/reference/advisories.md',
  'src/join/marker-files.ts',
  'src/member/compose/restore-state.ts',
  'src/platform/leveldb/verify/split-keys.ts',
  'src/server/bootstrap/local-history-id.ts',
  'src/server/datadir/rollback-marker.ts',
  'src/server/recovery/leveldb-tables.ts',
  'src/server/recovery/plan.ts',
  'src/store/backend/migrate-backend.ts',
]

/** The files of the manual and the source that name a release before 1.0, relative to `root`. */
export function filesWithEarlyReleases(root: string): string[] {
  return filesIn(root, ['docs', 'src'], /\.(md|ts)$/)
    .filter((file) => EARLY_RELEASE.test(readFileSync(file, 'utf8')))
    .map((file) => pathBelow(root, file))
    .sort()
}
