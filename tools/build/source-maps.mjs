/**
 * Makes the bundle's source maps point to src/. The bundler reads the compiler's output in dist/, so
 * without the compiler's maps they would end there.
 */
import { existsSync, readFileSync } from 'node:fs'

/** A bundler plugin that loads each compiled module together with its source map. */
export function compilerMaps(dist) {
  return {
    name: 'compiler-maps',
    load(id) {
      if (!id.startsWith(dist) || !existsSync(`${id}.map`)) return null
      return { code: readFileSync(id, 'utf8'), map: readFileSync(`${id}.map`, 'utf8') }
    },
  }
}
