/** Reads what a TypeScript file does, without what it says about itself. */
import { readFileSync } from 'node:fs'
import { type ESTree, parseSync, Visitor } from 'rolldown/utils'

/** Whether this is `test`, `describe` or a variant, such as `test.each(cases)`. */
function takesTitle(callee: ESTree.Node): boolean {
  if (callee.type === 'MemberExpression') return takesTitle(callee.object)
  if (callee.type === 'CallExpression') return takesTitle(callee.callee)
  return callee.type === 'Identifier' && /^(test|it|describe\w*|\w+Test)$/.test(callee.name)
}

/** The source of a file, with spaces in place of its comments and the titles of its tests. */
export function codeOf(path: string, source = readFileSync(path, 'utf8')): string {
  const { program, comments } = parseSync(path, source)
  const prose: Readonly<{ start: number; end: number }>[] = [...comments]
  new Visitor({
    CallExpression: ({ callee, arguments: given }) => {
      if (!takesTitle(callee)) return
      prose.push(...given.filter(({ type }) => type === 'Literal' || type === 'TemplateLiteral'))
    },
  }).visit(program)
  return prose.reduce(
    (code, { start, end }) => code.slice(0, start) + ' '.repeat(end - start) + code.slice(end),
    source,
  )
}
