const { closeSync, existsSync, fstatSync, openSync, readSync } = require('node:fs')
const { createRequire } = require('node:module')
const { dirname, resolve, sep } = require('node:path')
const { Script } = require('node:vm')
const { CodeCache } = require('./code-cache.js')
const { isRuntimeTuningDisabled } = require('./runtime-tuning.js')

const ROOT = resolve(__dirname, '..')
const FOLDER = resolve(ROOT, 'dist', 'bundle') + sep
/** The CommonJS module wrapper. It adds no line before the source, so line numbers stay valid. */
const HEAD = '(function (exports, require, module, __filename, __dirname) { '
const TAIL = '\n});'
/** The build appends the hash of each file; it is within the last `SEAL_BYTES` bytes. */
const SEAL = /\n\/\/# sealed=([0-9a-f]{16}) /
const SEAL_BYTES = 300

/** The script and source hash of each loaded file, and the files that came from the code cache. */
const scripts = new Map()
const cached = new Set()
let cache
/** The daemon's bundle replaces this, because it changes V8 flags after startup. */
let withDefaultV8Flags = (work) => work()
/** Identifies V8's version and flags. */
const v8Tag = () => require('node:v8').cachedDataVersionTag()
/** Set only in the daemon: the tools change no V8 flag, and need not load `node:v8`. */
let tagAtStart

/** The wrapped source of a file, and its hash. */
function sourceOf(file) {
  const descriptor = openSync(file, 'r')
  try {
    const { size } = fstatSync(descriptor)
    const end = HEAD.length + size
    const bytes = Buffer.allocUnsafeSlow(end + TAIL.length)
    bytes.write(HEAD, 'latin1')
    readSync(descriptor, bytes, HEAD.length, size, 0)
    bytes.write(TAIL, end, 'latin1')
    const [, hash] = SEAL.exec(bytes.toString('latin1', Math.max(0, end - SEAL_BYTES))) ?? []
    // A sealed file is ASCII.
    if (hash !== undefined) return { source: bytes.toString('latin1'), hash }
    const { createHash } = require('node:crypto')
    const made = createHash('sha1').update(bytes).digest('hex').slice(0, 16)
    return { source: bytes.toString('utf8'), hash: made }
  } finally {
    closeSync(descriptor)
  }
}

/**
 * Compiles and runs one file of the bundle as a CommonJS module, from the code cache if possible.
 */
function compile(bundled, file) {
  const { source, hash } = sourceOf(file)
  const cachedData = cache.read(file, hash)
  const script = withDefaultV8Flags(() => new Script(source, { filename: file, cachedData }))
  scripts.set(file, { script, hash })
  if (cachedData !== undefined && script.cachedDataRejected === false) cached.add(file)
  const run = script.runInThisContext()
  run.call(bundled.exports, bundled.exports, createRequire(file), bundled, file, dirname(file))
}

/** The hint for a missing bundle. An installed package has no sources to build it from. */
function waysToBuild(root) {
  if (existsSync(resolve(root, 'src')))
    return `Run this first: cd ${root} && npm ci --ignore-scripts && npm run build`
  return (
    'It was installed from its repository without running its scripts. Install it again with ' +
    '--ignore-scripts=false, or install the file that `npm pack` makes in a checkout'
  )
}

/**
 * Runs the bundle of a program, with the code cache if there is one for this Node.js. Returns its
 * exports, the scripts by file, and the files that came from the cache.
 */
function loadBundle(program = 'etcd') {
  const bundle = `${FOLDER}${program}.cjs`
  if (!existsSync(bundle)) {
    process.stderr.write(`${program} is not built. ${waysToBuild(ROOT)}\n`)
    process.exit(1)
  }
  // Node.js applies source maps only to files that it compiles itself.
  if (process.sourceMapsEnabled || isRuntimeTuningDisabled())
    return { exports: require(bundle), scripts, cached }
  if (program === 'etcd') tagAtStart ??= v8Tag()
  const standardLoader = require.extensions['.js']
  require.extensions['.cjs'] = (loading, file) =>
    file.startsWith(FOLDER) ? compile(loading, file) : standardLoader(loading, file)
  cache = new CodeCache(FOLDER, program)
  cache.begin()
  process.on('exit', endReading)
  const loaded = require(bundle)
  withDefaultV8Flags = loaded.withDefaultV8Flags ?? withDefaultV8Flags
  return { exports: loaded, scripts, cached }
}

/** Records that the code cache did not crash the process, so the next start may use it. */
function endReading() {
  cache?.end()
}

/** Writes the code cache of each file that was loaded without one. */
function keepCompiled() {
  // With little memory the daemon changes V8 flags, and the next start would reject such a cache.
  if (tagAtStart !== undefined && withDefaultV8Flags(v8Tag) !== tagAtStart) return
  for (const [file, { script, hash }] of scripts) {
    if (cached.has(file)) continue
    cache.write(file, hash, () => withDefaultV8Flags(() => script.createCachedData()))
  }
}

module.exports = { waysToBuild, endReading, keepCompiled, loadBundle }
