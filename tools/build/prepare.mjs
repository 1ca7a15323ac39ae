/**
 * npm's `prepare` script: builds the package, in a checkout or in the temporary clone that npm makes
 * to install a git URL.
 *
 * npm prepares that clone with a nested `npm install`, which inherits `--global`. It then installs
 * no dependencies, and links the clone into the global directory instead. The outer install would
 * unpack the package through that link, and delete it together with the clone.
 *
 * The nested install also deletes what the outer one has unpacked there so far. package.json
 * therefore bundles one small dependency: npm unpacks such a package before its dependencies.
 */
import './needed-node.mjs'
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'

const root = resolve(import.meta.dirname, '../..')
const { env } = process
const isWindows = process.platform === 'win32'
const isTemporaryClone = /[/\\]_cacache[/\\]tmp[/\\]git-clone[^/\\]*$/.test(root)

function run(...commandLine) {
  const [command, ...words] = commandLine
  const { status } = spawnSync(command, words, { cwd: root, stdio: 'inherit' })
  if (status !== 0) process.exit(status ?? 1)
}

/** Puts back the empty directory that the outer install is about to fill. */
function removeGlobalLink() {
  const { npm_config_global_prefix: prefix, npm_package_name: name } = env
  if (prefix === undefined || name === undefined) return
  const installed = join(prefix, isWindows ? 'node_modules' : 'lib/node_modules', name)
  if (!existsSync(installed) || realpathSync(installed) !== root) return
  unlinkSync(installed)
  mkdirSync(installed)
}

// `npm install --global .` in a fresh checkout installs no dependencies either.
const isGlobal = env.npm_config_global === 'true' || env.npm_config_location === 'global'
if (isGlobal && !existsSync(join(root, 'node_modules/rolldown'))) {
  const local = ['--global=false', '--location=project', `--prefix=${root}`]
  // On Windows `npm` is a batch file, which only a shell can start.
  const npm = isWindows ? [process.execPath, env.npm_execpath] : ['npm']
  run(...npm, 'ci', ...local, '--include=dev', '--include=optional', '--ignore-scripts')
}
// npm runs this script twice in its clone: in the nested install, and before it packs the files.
run(process.execPath, `tools/build/${isTemporaryClone ? 'build-if-stale' : 'build'}.mjs`)
if (isGlobal && isTemporaryClone) removeGlobalLink()
