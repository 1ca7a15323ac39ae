import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'

/** The definition of the argument that selects a build. */
export const DIST_ARGUMENT = {
  type: 'string',
  default: resolve(import.meta.dirname, '../../dist'),
  defaultDescription: 'dist/ of this checkout',
  describe: 'directory of the compiled modules to measure',
}

/** Returns a function that imports a compiled module by its path below `dist`. */
export const moduleLoader = (dist) => (path) => import(pathToFileURL(resolve(dist, path)).href)
