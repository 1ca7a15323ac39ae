/**
 * Writes the smallest functions of src/base into the places that call them, while the bundle is made. A function call costs
 * 50 to 100 ns until V8 has compiled its caller, which takes thousands of requests: a member that has few would pay for each
 * assertion and each step of an index. In the sources they stay functions.
 */
import { basename } from 'node:path'
import { parseAst } from 'rolldown/parseAst'

/** What a call becomes: text in front of, between and behind its arguments. */
const same = ['(', ')']
const stepped = (step) => ['((', `) ${step})`]
const never = (value) => () => value
const INLINED = {
  'ids.js': {
    nextIndex: stepped('+ 1'),
    previousIndex: stepped('- 1'),
    nextTerm: stepped('+ 1'),
    nextRevision: stepped('+ 1'),
    addIndex: ['((', ') + (', '))'],
    logIndex: same,
    term: same,
    revision: same,
    memberId: same,
    leaseId: same,
    requestId: same,
  },
  'log-position.js': { minIndex: ['Math.min(', ', ', ')'], maxIndex: ['Math.max(', ', ', ')'] },
  // Only the simulator, which does not run the bundle, sets these off.
  'buggify.js': { buggify: never('false'), mark: never('undefined') },
  // What is false when nothing is armed is not asked.
  'failpoints.js': { failpoint: 'guarded', failpointHolds: 'guarded' },
  'invariant.js': { invariant: 'asserted' },
}

/** Calls `visit` with each node and the one around it. */
function walk(node, visit, parent) {
  if (node === null || typeof node !== 'object') return
  if (Array.isArray(node)) {
    for (const item of node) walk(item, visit, parent)
    return
  }
  if (typeof node.type !== 'string') return
  visit(node, parent)
  for (const key of Object.keys(node)) walk(node[key], visit, node)
}

/** The functions above that the module imports, by the names that it calls them by. */
function importedOf(program) {
  const found = new Map()
  for (const { type, source, specifiers } of program.body) {
    if (type !== 'ImportDeclaration') continue
    const known = INLINED[basename(source.value)]
    if (known === undefined) continue
    for (const { imported, local } of specifiers) {
      const how = known[imported?.name]
      if (how !== undefined) found.set(local.name, { how, from: source.value })
    }
  }
  return found
}

/** The edits that inline one call, as [start, end, text]; none where it has to stay. */
function editsOf({ how, from }, call, parent, needed) {
  const { arguments: given, callee, start, end } = call
  if (typeof how === 'function') return [[start, end, how()]]
  if (how === 'guarded') {
    needed.add(from)
    return [
      [start, start, '(failpoints.areArmed && '],
      [end, end, ')'],
    ]
  }
  const [first, second] = given
  if (how === 'asserted') {
    // `invariant(a, 'text', detail)` becomes `(a) || invariant(false, 'text', detail)`.
    if (parent.type !== 'ExpressionStatement' || second === undefined) return []
    return [
      [start, first.start, '('],
      [first.end, second.start, `) || ${callee.name}(false, `],
    ]
  }
  if (given.length !== how.length - 1) return []
  return how.map((text, at) => [given[at - 1]?.end ?? start, given[at]?.start ?? end, text])
}

/** The same program with fewer calls. Lines stay where they are. */
export function inlineCalls(code) {
  // To parse a module takes longer than all else here.
  if (!Object.keys(INLINED).some((name) => code.includes(name))) return code
  const program = parseAst(code)
  const imported = importedOf(program)
  if (imported.size === 0) return code
  const edits = []
  const needed = new Set()
  walk(program, (node, parent) => {
    const known = node.type === 'CallExpression' ? imported.get(node.callee.name) : undefined
    if (known !== undefined) edits.push(...editsOf(known, node, parent, needed))
  })
  let result = ''
  let at = 0
  for (const [start, end, text] of edits.sort((a, b) => a[0] - b[0] || a[1] - b[1])) {
    const lines = code.slice(start, end).replace(/[^\n]/g, '')
    result += code.slice(at, start) + text + lines
    at = end
  }
  const hasThem = program.body.some(
    ({ specifiers, type }) =>
      type === 'ImportDeclaration' && specifiers.some(({ local }) => local.name === 'failpoints'),
  )
  const imports = hasThem
    ? ''
    : [...needed].map((from) => `import { failpoints } from '${from}';`).join('')
  return imports + result + code.slice(at)
}

/** A plugin of the bundler for the compiler's output, which is in the folder `dist`. */
export function inlinedCalls() {
  return {
    name: 'inlined-calls',
    transform(code, id) {
      if (id.includes('node_modules')) return null
      return { code: inlineCalls(code), map: null }
    },
  }
}

/**
 * What a file of the bundle exports, as plain values: the bundler makes a function of each, which every use in another
 * file calls. `code`: what the bundler has written for CommonJS.
 */
export function withPlainExports(code) {
  const GETTER =
    /Object\.defineProperty\(exports, (".*?"|'.*?'), \{\s*enumerable: true,\s*get: function\(\) \{\s*return ([\w$]+);\s*\}\s*\}\);/g
  return code.replace(GETTER, (getter, name, value) => {
    const own = value.replaceAll('$', '\\$')
    const isDeclared = new RegExp(
      `^(?:(?:async )?function\\*? ${own}\\(|(?:const|let|var) ${own} =)`,
      'm',
    )
    const assigned = code.match(new RegExp(`(?<![\\w$.])${own}\\s*=(?![=>])`, 'g')) ?? []
    // One that is assigned later has to be looked up.
    if (!isDeclared.test(code) || assigned.length > 1) return getter
    return `exports[${name}] = ${value};${getter.replace(/[^\n]/g, '')}`
  })
}
