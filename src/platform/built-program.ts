import { existsSync, readFileSync } from 'node:fs'

const MAP_LINK = /^\/\/# sourceMappingURL=.*/m

/**
 * The bundled program of a worker thread. It is a data: URL, because an upgrade may replace the
 * file while a member runs, unless source maps are enabled: Node.js applies those only to files.
 * The relative path is the same from the bundle and from the compiled module.
 */
export function builtProgram(name: string): URL {
  const file = new URL(`../bundle/${name}.mjs`, import.meta.url)
  if (!existsSync(file) || process.sourceMapsEnabled) return file
  // Without `sourceURL`, each stack frame would contain the whole data: URL.
  const source = readFileSync(file, 'utf8').replace(MAP_LINK, () => `//# sourceURL=${file}`)
  return new URL(`data:text/javascript;base64,${Buffer.from(source).toString('base64')}`)
}
