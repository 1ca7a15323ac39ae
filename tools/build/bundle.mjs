/**
 * Bundles the programs, with the packages that every start needs, into dist/bundle/, and then
 * generates the V8 code cache. Loading the modules one by one would add half a second to every
 * start. build.mjs runs this after the compiler.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, resolve } from 'node:path'
import { rolldown } from 'rolldown'
import { callSites } from './call-sites.mjs'
import { describeServices } from './descriptors.mjs'
import { nativeStore } from './native-store.mjs'
import { sealFile } from './sealed-source.mjs'
import { compilerMaps } from './source-maps.mjs'

const dist = resolve(import.meta.dirname, '../../dist')
const folder = join(dist, 'bundle')

/**
 * The packages that every start needs, and two that only `etcdctl export` and `apply` load. All
 * others are loaded from node_modules when they are used.
 */
const BUNDLED = new Set([
  '@noble/hashes/legacy.js',
  'fastify',
  'level',
  'pino',
  'prom-client',
  'diff',
  'papaparse',
])
/**
 * fastify uses these for routes with JSON schemas. No route has one, so leaving them out saves half
 * a megabyte.
 */
const UNUSED = new Set([
  '@fastify/ajv-compiler',
  '@fastify/fast-json-stringify-compiler',
  'light-my-request',
])
/** See `deferBuiltinRequires`. */
const DEFERRED_BUILTINS = ['node:crypto', 'node:dns/promises', 'node:os', 'node:tls', 'node:tty']
/** A static import of a local module, as the compiler emits it. */
const IMPORT = /^(?:import|export) (?:.* from )?'(\.[^']+\.js)'/gm
/** Entry points of worker threads. Each becomes one self-contained file. */
const WORKERS = [
  'backup/age-worker.js',
  'platform/log/log-worker.js',
  'platform/passwords/password-worker.js',
  'platform/failpoint-worker.js',
  'server/workers/client-thread.js',
]

/** The globals that fake timers replace, and the exports of real-timers.mjs that stand in. */
const TIMER_GLOBALS = {
  setTimeout: 'realSetTimeout',
  'globalThis.setTimeout': 'realSetTimeout',
  clearTimeout: 'realClearTimeout',
  setInterval: 'realSetInterval',
  'globalThis.setInterval': 'realSetInterval',
  clearInterval: 'realClearInterval',
  setImmediate: 'realSetImmediate',
  clearImmediate: 'realClearImmediate',
  queueMicrotask: 'realQueueMicrotask',
  Date: 'realDate',
  performance: 'realPerformance',
  'process.hrtime': 'realHrtime',
  'process.nextTick': 'realNextTick',
}
const realTimers = Object.fromEntries(
  Object.entries(TIMER_GLOBALS).map(([global, name]) => [
    global,
    [resolve(import.meta.dirname, 'real-timers.mjs'), name],
  ]),
)

function isExternal(id, importer) {
  if (UNUSED.has(id)) return true
  // rolldown makes built-in modules external by itself.
  if (id.startsWith('node:')) return false
  if (id.startsWith('.') || isAbsolute(id)) return false
  // The dependencies of a bundled package are bundled too.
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
  return written.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []))
}

rmSync(folder, { recursive: true, force: true })
const daemon = bundleProgram(
  {
    input: {
      etcd: join(dist, 'cmd/etcd/etcd-main.js'),
      index: join(dist, 'index.js'),
      client: join(dist, 'client/index.js'),
      'client-grpc-js': join(dist, 'client/grpc-js.js'),
    },
    platform: 'node',
    external: isExternal,
    plugins: [callSites(dist), nativeStore()],
    transform: { inject: realTimers },
  },
  {
    // `etcd` is the command; the other entries are the package's exports.
    entryFileNames: '[name].cjs',
    // What is imported only when it is needed: sub-commands.
    chunkFileNames: '[name].cjs',
    format: 'cjs',
  },
)
/** The command-line tools and their entry points. */
const TOOLS = { etcdctl: 'cmd/etcdctl/etcdctl-main.js', etcdutl: 'cmd/etcdutl/etcdutl-main.js' }
const tools = Object.entries(TOOLS).map(([name, main]) =>
  bundleProgram(
    {
      input: { [name]: join(dist, main) },
      platform: 'node',
      external: isExternal,
      plugins: [callSites(dist), nativeStore()],
    },
    // The programs have chunks of the same modules, so the names need a prefix.
    {
      entryFileNames: '[name].cjs',
      chunkFileNames: `${name}-[name].cjs`,
      format: 'cjs',
      codeSplitting: { groups: [{ name: 'start', test: isAmong(staticImportsOf(main)) }] },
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
 * The modules that a program imports statically. They go into one chunk: otherwise each module that
 * a lazy chunk shares would become a file of its own, and each file adds a millisecond to the
 * start.
 */
function staticImportsOf(main) {
  const found = new Set([join(dist, main)])
  for (const file of found) {
    const imports = readFileSync(file, 'utf8').matchAll(IMPORT)
    for (const [, path = ''] of imports) found.add(resolve(dirname(file), path))
  }
  return found
}
function isAmong(files) {
  return (id) => files.has(id)
}
/**
 * Makes the client's chunks load the modules of Node.js without `require`, which does not exist
 * when an application bundles them into an ES module.
 */
function removeBuiltinRequires() {
  const chunks = new Set(['client.cjs'])
  for (const chunk of chunks) {
    const code = readFileSync(join(folder, chunk), 'utf8')
    for (const [, other = ''] of code.matchAll(/require\("\.\/([^"]+)"\)/g)) chunks.add(other)
    writeFileSync(
      join(folder, chunk),
      code.replace(/\brequire(?=\("node:)/g, 'process.getBuiltinModule'),
    )
  }
}
removeBuiltinRequires()
/**
 * Makes etcdctl load the modules of Node.js that few commands need where they are used. `node:tls`
 * alone costs a fifth of a small command, because loading it starts to parse all trusted CAs.
 */
function deferBuiltinRequires() {
  for (const name of readdirSync(folder).filter((file) => /^etcdctl.*\.cjs$/.test(file))) {
    let code = readFileSync(join(folder, name), 'utf8')
    for (const builtin of DEFERRED_BUILTINS) {
      const variable = builtin.replace(/\W/g, '_')
      // Without the parentheses, `new` would apply to the function.
      const loading = `(process.getBuiltinModule("${builtin}"))`
      // The declaration's line stays, so that the source map remains valid.
      code = code
        .replace(`let ${variable} = require("${builtin}");`, '')
        .replace(new RegExp(`\\b${variable}\\b`, 'g'), loading)
    }
    writeFileSync(join(folder, name), code)
  }
}
deferBuiltinRequires()
for (const name of readdirSync(folder)) {
  if (name.endsWith('.cjs')) sealFile(join(folder, name))
}
const descriptors = describeServices(resolve(dist, '..', 'proto'))
writeFileSync(join(folder, 'descriptors.json'), JSON.stringify(descriptors))
writeFileSync(join(folder, 'NOTICES.txt'), notices(modules))

/** The licence texts of the bundled packages, which must be distributed with their code. */
function notices(files) {
  const packages = new Map()
  for (const file of files) {
    const [, root] =
      /^(.*\/node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(file.replaceAll('\\', '/')) ?? []
    if (root === undefined || !existsSync(join(root, 'package.json'))) continue
    const { name, version, license } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
    packages.set(`${name} ${version} (${license})`, licenceText(root))
    if (name !== 'classic-level') continue
    // Its native addon contains these two libraries.
    const text = (path) => readFileSync(join(root, 'deps', path), 'utf8')
    packages.set('LevelDB (BSD-3-Clause)', text('leveldb/leveldb-1.20/LICENSE'))
    packages.set('Snappy (BSD-3-Clause)', text('snappy/snappy/COPYING'))
  }
  const parts = [...packages].sort(([a], [b]) => (a < b ? -1 : 1))
  return [
    'The programs contain code of these packages and libraries.',
    ...parts.map(([title, text]) => `${title}\n\n${text.trim()}`),
  ].join(`\n\n${'-'.repeat(80)}\n\n`)
}

function licenceText(root) {
  const file = readdirSync(root).find((name) => /^(licen[cs]e|copying)/i.test(name))
  return file === undefined
    ? 'No licence file is in the package.'
    : readFileSync(join(root, file), 'utf8')
}

const warmUp = spawn(process.execPath, [resolve(import.meta.dirname, 'code-cache.mjs')], {
  stdio: 'inherit',
})
const [code, signal] = await once(warmUp, 'exit')
const temporary = resolve(dist, '../.tmp')
for (const name of existsSync(temporary) ? readdirSync(temporary) : []) {
  if (name.startsWith(`code-cache-${warmUp.pid}-`))
    rmSync(join(temporary, name), { recursive: true, maxRetries: 3 })
}
if (code !== 0) {
  process.stderr.write(
    `could not generate the V8 code cache (${signal ?? code}): startup will be slower\n`,
  )
}
