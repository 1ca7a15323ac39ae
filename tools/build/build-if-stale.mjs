/**
 * Runs the build unless the bundle is newer than all of its sources. `npm start` and
 * `npm test` run this first.
 */
import './needed-node.mjs'
import { spawnSync } from 'node:child_process'
import { readdirSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'

const root = resolve(import.meta.dirname, '../..')
const SOURCES = [
  'src',
  'console',
  'proto',
  'tools/build',
  'package.json',
  'package-lock.json',
  'tsconfig.json',
  'tsconfig.build.json',
]

/** The modification time of a file, or the latest one in a directory tree. */
function changedMs(path) {
  const stat = statSync(path, { throwIfNoEntry: false })
  if (stat === undefined) return 0
  if (!stat.isDirectory()) return stat.mtimeMs
  return Math.max(stat.mtimeMs, ...readdirSync(path).map((name) => changedMs(join(path, name))))
}

const builtMs = changedMs(join(root, 'dist', 'bundle', 'etcd.cjs'))
if (SOURCES.some((source) => changedMs(join(root, source)) > builtMs)) {
  const { status } = spawnSync(process.execPath, ['tools/build/build.mjs'], {
    cwd: root,
    stdio: 'inherit',
  })
  process.exitCode = status ?? 1
}
