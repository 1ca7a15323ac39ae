/**
 * Lets tests import the compiled modules in `dist/` when the build is up to date. Otherwise Vite transforms each source file,
 * which takes longer than most tests.
 */
import { readFileSync } from 'node:fs'
import { dirname, join, resolve, sep } from 'node:path'
import { isBuildCurrent } from '../../tools/build/build-stamp.mjs'

const root = resolve(import.meta.dirname, '../..')
const src = join(root, 'src')
const dist = join(root, 'dist')

let isUsable

/**
 * Extends a vitest project so that an import of `src/x.js` resolves to `dist/x.js`. A test that mocks or resets modules still imports
 * from `src/`, because Node.js loads the compiled modules natively and does not see mocks.
 */
export function withBuiltModules(project) {
  if (isUsable === undefined) {
    isUsable = isBuildCurrent()
    if (!isUsable)
      process.stderr.write('dist/ is older than src/: tests run faster after `npm run build`\n')
  }
  if (!isUsable) return project
  return {
    ...project,
    plugins: [{ name: 'built-modules', enforce: 'pre', resolveId: builtModule }],
    test: {
      ...project.test,
      // Stack traces point to src/.
      execArgv: [...(project.test.execArgv ?? []), '--enable-source-maps'],
      // Loaded by Node.js, without a transform.
      server: { deps: { external: [/\/dist\/(?!bundle\/).*\.js$/] } },
    },
  }
}

function builtModule(source, importer) {
  if (!source.startsWith('.') || importer === undefined) return undefined
  if (resolve(importer).startsWith(src + sep) || replacesModules(importer)) return undefined
  const file = resolve(dirname(importer), source)
  // Vite's ids have forward slashes on every system.
  return file.startsWith(src + sep)
    ? join(dist, file.slice(src.length)).replaceAll(sep, '/')
    : undefined
}

const replacesModules = (file) =>
  file.endsWith('.alone.test.ts') && /vi\.(mock|resetModules)\(/.test(readFileSync(file, 'utf8'))
