/**
 * Bundles the JavaScript of `classic-level`, whose 25 files would otherwise be loaded one by one at
 * startup. The native addon stays in the installed package and works only with the JavaScript of
 * its own version, so if another version is installed, the whole installed package is loaded.
 */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'

const NAME = 'classic-level'
const CHOICE = '\0native-store'
const main = createRequire(import.meta.url).resolve(NAME)
const folder = dirname(main)
const { version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))

/** A rolldown plugin. */
export function nativeStore() {
  return {
    name: 'native-store',
    resolveId(id, importer) {
      if (id === NAME) return importer === CHOICE ? { id, external: true } : CHOICE
      if (importer?.startsWith(folder) && id === './binding')
        return { id: `${NAME}/binding.js`, external: true }
      if (id === `${NAME}/package.json`) return { id, external: true }
      return null
    },
    load(id) {
      if (id !== CHOICE) return null
      return `module.exports = require('${NAME}/package.json').version === '${version}'
        ? require(${JSON.stringify(main)})
        : require('${NAME}')`
    },
  }
}
