/**
 * Adds the source location to each log call, for etcd's `caller` field:
 * `log.info('text')` becomes `log.info(callSite("member/member.ts:120") ?? 'text')`.
 * At run time it costs one assignment.
 */
import { readFileSync } from 'node:fs'
import { SourceMap } from 'node:module'
import { join, relative } from 'node:path'

const CALL = /(?:\blog|#log)\??\.(?:debug|info|warn|error|fatal)\(|\blog\[\w+\]\(/g

/** `../../src/member/member.ts` → `member/member.ts` */
const belowSrc = (path) => path.replace(/^(\.\.\/)+src\//, '')

/**
 * Inserts `callSite(…)` before each log message, without adding lines. `placeOf` takes a zero-based
 * line and column.
 */
export function addCallSites(code, placeOf) {
  const lines = code.split('\n')
  return lines
    .map((line, at) =>
      line.replace(
        CALL,
        (call, column) => `${call}callSite(${JSON.stringify(placeOf(at, column))}) ?? `,
      ),
    )
    .join('\n')
}

/** A rolldown plugin for the compiler's output in `dist`. */
export function callSites(dist) {
  const own = join(dist, 'platform/log/call-site.js')
  return {
    name: 'call-sites',
    transform(code, id) {
      if (relative(dist, id).startsWith('..') || id === own || code.search(CALL) === -1) return null
      const map = JSON.parse(readFileSync(`${id}.map`, 'utf8'))
      const places = new SourceMap(map)
      const placeOf = (line, column) => {
        const entry = places.findEntry(line, column)
        if (!('originalLine' in entry))
          throw new Error(`${id}.map has no entry for line ${line + 1}`)
        return `${belowSrc(entry.originalSource)}:${entry.originalLine + 1}`
      }
      // The import goes on the first line, so that the line numbers of the source map stay valid.
      const changed = addCallSites(code, placeOf)
      return { code: `import { callSite } from ${JSON.stringify(own)};${changed}`, map: null }
    },
  }
}
