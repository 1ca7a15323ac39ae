const { closeSync, existsSync, fstatSync, openSync, readSync } = require('node:fs')
const { dirname, resolve, sep } = require('node:path')
const { cachedDataVersionTag } = require('node:v8')
const { Script } = require('node:vm')
const { CodeCache } = require('./code-cache.js')
const { withUsualFlags } = require('./compile-early.js')

/** The same as `require('node:module')`, which loads more than a start needs. */
const Module = module.constructor
const ROOT = resolve(__dirname, '..')
const FOLDER = resolve(ROOT, 'dist', 'bundle') + sep
/** What Node puts around a CommonJS module: in one line with the source, so that line numbers hold. */
const [HEAD, TAIL] = Module.wrap('\0').split('\0')
/** The hash of the file, which the build leaves at its end (tools/sealed-source.mjs), and where to look for it. */
const SEAL = /\n\/\/# sealed=([0-9a-f]{16}) /
const SEAL_BYTES = 300

/** The bundle's files that were loaded: script and hash of the source; and those that came from their compiled form. */
const scripts = new Map()
const cached = new Set()
let cache
/** Stands for V8's version and settings. */
const tagAtStart = cachedDataVersionTag()

/** The source of a file within its function, and its hash. */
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
    // What is sealed is ASCII.
    if (hash !== undefined) return { source: bytes.toString('latin1'), hash }
    const { createHash } = require('node:crypto')
    const made = createHash('sha1').update(bytes).digest('hex').slice(0, 16)
    return { source: bytes.toString('utf8'), hash: made }
  } finally {
    closeSync(descriptor)
  }
}

/** Compiles one file of the bundle as Node does a CommonJS module, from its compiled form if that fits. */
function compile(bundled, file) {
  const { source, hash } = sourceOf(file)
  const cachedData = cache.read(file, hash)
  const script = withUsualFlags(() => new Script(source, { filename: file, cachedData }))
  scripts.set(file, { script, hash })
  if (cachedData !== undefined && script.cachedDataRejected === false) cached.add(file)
  const run = script.runInThisContext()
  run.call(
    bundled.exports,
    bundled.exports,
    Module.createRequire(file),
    bundled,
    file,
    dirname(file),
  )
}

/** What to do where there is no bundle: an installed package has no sources to build it from. */
function waysToBuild(root) {
  if (existsSync(resolve(root, 'src')))
    return `Run this first: cd ${root} && npm ci --ignore-scripts && npm run build`
  return (
    'It was installed from its repository without running its scripts. Install it again with ' +
    '--ignore-scripts=false, or install the file that `npm pack` makes in a checkout'
  )
}

/**
 * Runs the bundle of a program, from V8's compiled form where there is one for this Node.js.
 * Gives what the bundle exports, the scripts by file, and the files whose compiled form was taken.
 */
function loadBundle(program = 'etcd') {
  const bundle = `${FOLDER}${program}.cjs`
  if (!existsSync(bundle)) {
    process.stderr.write(`${program} is not built. ${waysToBuild(ROOT)}\n`)
    process.exit(1)
  }
  const usual = Module._extensions['.js']
  Module._extensions['.cjs'] = (loading, file) =>
    file.startsWith(FOLDER) ? compile(loading, file) : usual(loading, file)
  cache = new CodeCache(FOLDER, program)
  cache.begin()
  process.on('exit', endReading)
  return { exports: require(bundle), scripts, cached }
}

/** The compiled forms did no harm: the next start may read them too. */
function endReading() {
  cache.end()
}

/** Writes the compiled form of each file that was loaded without one, for the next start. */
function keepCompiled() {
  // Under load the daemon changes a setting of V8, and the next start would refuse these forms.
  if (withUsualFlags(cachedDataVersionTag) !== tagAtStart) return
  for (const [file, { script, hash }] of scripts) {
    if (cached.has(file)) continue
    cache.write(file, hash, () => withUsualFlags(() => script.createCachedData()))
  }
}

module.exports = { waysToBuild, endReading, keepCompiled, loadBundle }
