/**
 * Puts the daemon's own modules, and the packages that every start needs, into one folder: Node needs half a second to
 * find and load them one by one, which every start would wait for. Then leaves V8's compiled form beside it. Run by
 * tools/build/build.mjs, after the compiler.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { rolldown } from 'rolldown'
import { callSites } from './call-sites.mjs'
import { describeServices } from './descriptors.mjs'
import { nativeStore } from './native-store.mjs'
import { sealFile } from './sealed-source.mjs'
import { compilerMaps } from './source-maps.mjs'

const dist = resolve(import.meta.dirname, '../../dist')
const folder = join(dist, 'bundle')

/** What every start needs; all other packages are found where they are installed, when they are needed. */
const BUNDLED = new Set(['fastify', 'level', 'pino', 'prom-client'])
/**
 * fastify asks for these to check and write JSON by schemas. No route has one (src/net/http1/no-schemas.ts), so half a
 * megabyte is neither read nor kept.
 */
const UNUSED = new Set([
  '@fastify/ajv-compiler',
  '@fastify/fast-json-stringify-compiler',
  'light-my-request',
])
/** A module that another one loads at once, as the compiler writes it. */
const IMPORT = /^(?:import|export) (?:.* from )?'(\.[^']+\.js)'/gm
/** Programs of threads: each becomes a file of its own that needs no other. */
const WORKERS = [
  'platform/password-worker.js',
  'platform/leveldb/level-check-worker.js',
  'platform/failpoint-worker.js',
  'platform/leveldb/database-worker.js',
  'platform/leveldb/take-over-worker.js',
  'platform/leveldb/log-watch-worker.js',
  'app/threads/client-thread.js',
]

function isExternal(id, importer) {
  if (UNUSED.has(id)) return true
  // The bundler knows Node's own modules, after its plugins have seen them.
  if (id.startsWith('node:')) return false
  if (/^[./]/.test(id)) return false
  // Whatever a bundled package needs goes with it.
  return !BUNDLED.has(id) && importer?.includes('node_modules') !== true
}

/** Bundles one program and gives the files that went into it. */
async function bundleProgram(input, output) {
  const plugins = [compilerMaps(dist), ...(input.plugins ?? [])]
  const bundle = await rolldown({ ...input, plugins })
  const { output: written } = await bundle.write({
    dir: folder,
    comments: false,
    sourcemap: true,
    // Stack traces need only file names and lines. The source text would triple the maps' size.
    sourcemapExcludeSources: true,
    ...output,
  })
  await bundle.close()
  return written.flatMap((chunk) => chunk.moduleIds ?? [])
}

rmSync(folder, { recursive: true, force: true })
const daemon = bundleProgram(
  {
    input: {
      etcd: join(dist, 'app/daemon/etcd-main.js'),
      index: join(dist, 'index.js'),
      client: join(dist, 'client/index.js'),
      'client-grpc-js': join(dist, 'client/grpc-js.js'),
    },
    platform: 'node',
    external: isExternal,
    plugins: [callSites(dist), nativeStore()],
  },
  {
    // `etcd` is the command, the others are what a program imports.
    entryFileNames: '[name].cjs',
    // What is imported only when it is needed: sub-commands.
    chunkFileNames: '[name].cjs',
    format: 'cjs',
  },
)
/** The command lines beside the daemon, and where each begins. */
const TOOLS = { etcdctl: 'app/ctl/etcdctl-main.js', etcdutl: 'app/utl/etcdutl-main.js' }
const tools = Object.entries(TOOLS).map(([name, main]) =>
  bundleProgram(
    {
      input: { [name]: join(dist, main) },
      platform: 'node',
      external: isExternal,
      plugins: [callSites(dist), nativeStore()],
    },
    // Programs have chunks of the same source: theirs must not take each other's names.
    {
      entryFileNames: '[name].cjs',
      chunkFileNames: `${name}-[name].cjs`,
      format: 'cjs',
      codeSplitting: { groups: [{ name: 'start', test: isAmong(loadedBy(main)) }] },
    },
  ),
)
const workers = WORKERS.map((worker) =>
  bundleProgram(
    { input: join(dist, worker), platform: 'node' },
    { entryFileNames: `${basename(worker, '.js')}.mjs`, format: 'esm' },
  ),
)
const modules = (await Promise.all([daemon, ...tools, ...workers])).flat()
for (const name of Object.keys(TOOLS)) finishTool(name)
/** A tool's entry file only re-exports its start chunk, so the chunk replaces it. */
function finishTool(name) {
  const first = `${name}.cjs`
  const start = `${name}-start.cjs`
  renameSync(join(folder, start), join(folder, first))
  for (const file of readdirSync(folder)) {
    if (file !== first && !(file.startsWith(`${name}-`) && file.endsWith('.cjs'))) continue
    const code = readFileSync(join(folder, file), 'utf8').replaceAll(`./${start}`, `./${first}`)
    writeFileSync(join(folder, file), code)
  }
}
/**
 * The modules that a program loads at once, into one file: those that later ones need too would each become a file of
 * their own, and each file costs a start a millisecond.
 */
function loadedBy(main) {
  const found = new Set([join(dist, main)])
  for (const file of found) {
    const imports = readFileSync(file, 'utf8').matchAll(IMPORT)
    for (const [, path] of imports) found.add(resolve(dirname(file), path))
  }
  return found
}
function isAmong(files) {
  return (id) => files.has(id)
}
for (const name of readdirSync(folder)) {
  if (name.endsWith('.cjs')) sealFile(join(folder, name))
}
const descriptors = describeServices(resolve(dist, '..', 'proto'))
writeFileSync(join(folder, 'descriptors.json'), JSON.stringify(descriptors))
writeFileSync(join(folder, 'NOTICES.txt'), notices(modules))

/** The licences of the packages that went into the bundle: each asks that its text goes with its code. */
function notices(files) {
  const packages = new Map()
  for (const file of files) {
    const [, root] = /^(.*\/node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(file) ?? []
    if (root === undefined || !existsSync(join(root, 'package.json'))) continue
    const { name, version, license } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
    packages.set(`${name} ${version} (${license})`, licenceText(root))
  }
  const parts = [...packages].sort(([a], [b]) => (a < b ? -1 : 1))
  return [
    'This folder contains code of these packages.',
    ...parts.map(([title, text]) => `${title}\n\n${text.trim()}`),
  ].join(`\n\n${'-'.repeat(80)}\n\n`)
}

function licenceText(root) {
  const file = readdirSync(root).find((name) => /^(licen[cs]e|copying)/i.test(name))
  return file === undefined
    ? 'No licence file is in the package.'
    : readFileSync(join(root, file), 'utf8')
}

const [code, signal] = await once(
  spawn(process.execPath, [resolve(import.meta.dirname, 'code-cache.mjs')], { stdio: 'inherit' }),
  'exit',
)
if (code !== 0) {
  process.stderr.write(`no code cache was made (${signal ?? code}): starts will take longer\n`)
}
