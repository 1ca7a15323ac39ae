/**
 * Gives each log line its place in the source, as etcd's `caller` field has it, while the bundle is made:
 * `log.info('text')` becomes `log.info(callSite("member/member.ts:120") ?? 'text')`. At run time that costs an
 * assignment.
 */
import { readFileSync } from 'node:fs'
import { SourceMap } from 'node:module'
import { join, relative } from 'node:path'

const CALL = /(?:\blog|#log)\??\.(?:debug|info|warn|error|fatal)\(|\blog\[\w+\]\(/g

/** `../../src/member/member.ts` → `member/member.ts` */
const belowSrc = (path) => path.replace(/^(\.\.\/)+src\//, '')

/** The code with a call before each message. Lines stay where they are. `placeOf` takes a line and a column from 0. */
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

/** A plugin of the bundler for the compiler's output in `dist`. */
export function callSites(dist) {
  const own = join(dist, 'platform/call-site.js')
  return {
    name: 'call-sites',
    transform(code, id) {
      if (relative(dist, id).startsWith('..') || id === own || code.search(CALL) === -1) return null
      const map = JSON.parse(readFileSync(`${id}.map`, 'utf8'))
      const places = new SourceMap(map)
      const placeOf = (line, column) => {
        const { originalSource, originalLine } = places.findEntry(line, column)
        return `${belowSrc(originalSource)}:${originalLine + 1}`
      }
      // In front of the first line, without a line of its own: the lines of the map hold.
      const changed = addCallSites(code, placeOf)
      return { code: `import { callSite } from ${JSON.stringify(own)};${changed}`, map: null }
    },
  }
}
