/** The files of the release archive and the container image: the programs and their Node.js. */
import { execFileSync } from 'node:child_process'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { installNodeRuntime } from './node-runtime.mjs'
import { copyProgramPackages } from './program-packages.mjs'

const root = resolve(import.meta.dirname, '../..')
const PROGRAMS = ['etcd', 'etcdctl', 'etcdutl']
const COPIED = [
  ...['bin', 'dist/bundle', 'dist/console', 'proto', 'package.json'],
  ...['README.md', 'CHANGELOG.md', 'LICENSE', 'NOTICE', 'docs'],
  ...['ARCHITECTURE.md', 'CONTRIBUTING.md', 'SECURITY.md', 'Procfile', 'examples'],
]
/** The shell runs a line with this prefix, and Node.js ignores it. */
const SHELL = "':' //;"

const template = (name) => readFileSync(join(import.meta.dirname, 'archive', name), 'utf8')

/** Rewrites a program of bin/ so that it runs on the bundled Node.js. */
function withBundledNode(program, source) {
  const [, ...lines] = source.split('\n')
  const node = `"$runtime/bin/${program === 'etcd' ? 'etcd' : 'node'}" "$self"`
  const shellLines = lines.filter((line) => line.startsWith(SHELL))
  if (shellLines.length === 0) shellLines.push(`${SHELL} exec node "$0" "$@"`)
  return [
    '#!/bin/sh',
    `${SHELL} self=$(readlink -f -- "$0"); . "\${self%/*}/bundled-node.sh"`,
    ...shellLines.map((line) => line.replace('node "$0"', node)),
    ...lines.filter((line) => !line.startsWith(SHELL)),
  ].join('\n')
}

/** A code cache is valid only for the Node.js that wrote it, so each program runs once. */
function generateCodeCaches(tree) {
  const env = { PATH: process.env.PATH, LD_LIBRARY_PATH: join(tree, 'node/lib') }
  const run = (program, ...words) =>
    execFileSync(join(tree, program), words, { env, stdio: ['ignore', 'ignore', 'inherit'] })
  run('etcdutl', 'version')
  run('node/bin/node', join(root, 'tools/build/code-cache.mjs'), tree)
  rmSync(join(tree, '.tmp'), { recursive: true })
}

/**
 * Fills the new directory `tree` from the built checkout. `node` is an unpacked Node.js release to
 * use instead of the pinned one, and `packages` are optional packages to include. `arch` is
 * the target's architecture, as Node.js names it.
 */
export function writeReleaseTree(tree, { node, packages, arch }) {
  copyProgramPackages(join(tree, 'node_modules'), packages, arch)
  installNodeRuntime(join(tree, 'node'), node, arch)
  const filter = (path) => basename(path) !== 'compiled'
  for (const path of COPIED) cpSync(join(root, path), join(tree, path), { recursive: true, filter })
  writeFileSync(join(tree, 'bin/bundled-node.sh'), template('bundled-node.sh'))
  for (const program of PROGRAMS) {
    const file = join(tree, 'bin', program)
    writeFileSync(file, withBundledNode(program, readFileSync(file, 'utf8')))
    const launcher = template('launcher.sh').replace('@PROGRAM@', program)
    writeFileSync(join(tree, program), launcher, { mode: 0o755 })
  }
  // Another architecture's programs cannot run here. Without a code cache they only start more slowly.
  if (arch === process.arch) generateCodeCaches(tree)
  // Every user must be able to run the programs, whatever the builder's umask.
  execFileSync('chmod', ['-R', 'a+rX,go-w', tree])
}
