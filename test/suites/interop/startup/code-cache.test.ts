// Goal: a start uses the V8 code cache from the build, but never one for other source code. Method:
// run the launcher's loader on the built bundle in a child process.
import { spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { temporaryDirectory } from '../support/cluster.js'
import { ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

/**
 * How many files of the bundle in this directory a start loads, and how many of them from the code
 * cache.
 */
function loaded(root: string, before = ''): string {
  const script = `${before}
    const { scripts, cached } = require('${root}/bin/load-bundle.js').loadBundle()
    process.stdout.write(cached.size + ' of ' + scripts.size)`
  const { stdout, stderr } = spawnSync(process.execPath, ['-e', script], { encoding: 'utf8' })
  return stdout === '' ? stderr : stdout
}

/** Writes the code cache for the files that a start loads. */
function keepCompiled(root: string, between = ''): void {
  const script = `const { keepCompiled, loadBundle } = require('${root}/bin/load-bundle.js')
    const program = loadBundle().exports
    ${between}
    keepCompiled()`
  spawnSync(process.execPath, ['-e', script])
}

/** A copy of the launcher with a small bundle and its code cache. */
function smallProgram(directory: string): string {
  cpSync(join(ROOT, 'bin'), join(directory, 'bin'), { recursive: true })
  const bundle = join(directory, 'dist', 'bundle')
  mkdirSync(bundle, { recursive: true })
  writeFileSync(join(bundle, 'etcd.cjs'), 'exports.main = async () => {}')
  keepCompiled(directory)
  return join(bundle, 'compiled')
}

describeWith(['daemon'], 'the V8 code cache', () => {
  let directory = ''
  beforeEach(() => {
    directory = temporaryDirectory('code-cache')
  })
  afterEach(() => rmSync(directory, { recursive: true, force: true }))

  test('is used for every file of the bundle', () => {
    // A member that another test killed at startup may have invalidated the cache.
    keepCompiled(ROOT, 'program.optimizeEarly()')
    const [taken, all] = loaded(ROOT).split(' of ')
    expect(Number(all)).toBeGreaterThan(0)
    expect(taken).toBe(all)
  })

  test('etcdctl starts without the TLS module, which is slow to load', () => {
    const script = `require('${ROOT}/bin/load-bundle.js').loadBundle('etcdctl')
      process.stdout.write(process.moduleLoadList.join())`
    const { stdout } = spawnSync(process.execPath, ['-e', script], { encoding: 'utf8' })
    expect(stdout.split(',')).toContain('NativeModule net')
    expect(stdout.split(',')).not.toContain('NativeModule tls')
  })

  test('is ignored if the source has changed', () => {
    smallProgram(directory)
    expect(loaded(directory)).toBe('1 of 1')
    writeFileSync(join(directory, 'dist/bundle/etcd.cjs'), 'exports.main = async () => 1;;')
    expect(loaded(directory)).toBe('0 of 1')
  })

  test('is ignored by any other Node.js version', () => {
    smallProgram(directory)
    const other = "Object.defineProperty(process, 'version', { value: 'v20.19.99' })"
    expect(loaded(directory, other)).toBe('0 of 1')
    expect(loaded(directory)).toBe('1 of 1')
  })

  test('is not written while V8 flags differ from those at startup', () => {
    const compiled = smallProgram(directory)
    rmSync(compiled, { recursive: true })
    keepCompiled(directory, "require('node:v8').setFlagsFromString('--heap-growing-percent=400')")
    expect(existsSync(compiled)).toBe(false)
    keepCompiled(directory)
    expect(loaded(directory)).toBe('1 of 1')
  })

  test('is not generated if it cannot be stored', () => {
    const compiled = smallProgram(directory)
    rmSync(compiled, { recursive: true })
    // A file in place of the directory also blocks root.
    writeFileSync(compiled, '')
    const made = join(directory, 'made')
    const noting = `require('node:vm').Script.prototype.createCachedData = () =>
      require('node:fs').writeFileSync('${made}', '') ?? ''`
    keepCompiled(directory, noting)
    expect(existsSync(made)).toBe(false)
    rmSync(compiled)
    keepCompiled(directory, noting)
    expect(existsSync(made)).toBe(true)
  })

  test('is discarded after a start that crashed while reading it', () => {
    const compiled = smallProgram(directory)
    const [own = ''] = readdirSync(compiled)
    const { pid } = spawnSync(process.execPath, ['-e', ''])
    writeFileSync(join(compiled, own, `reading-${pid}`), '')
    expect(loaded(directory)).toBe('0 of 1')
    expect(readdirSync(compiled)).toEqual([])
  })

  test('an unbuilt checkout explains how to build it', () => {
    smallProgram(directory)
    mkdirSync(join(directory, 'src'))
    rmSync(join(directory, 'dist'), { recursive: true })
    const { status, stderr } = spawnSync(join(directory, 'bin/etcd'), { encoding: 'utf8' })
    expect(stderr).toMatch(/^etcd is not built\. Run this first: .*npm run build\n$/)
    expect(status).toBe(1)
  })

  test('comes from a bundle that has a source map URL', () => {
    const source = readFileSync(join(ROOT, 'dist/bundle/etcd.cjs'), 'utf8')
    expect(source.slice(-60)).toContain('sourceMappingURL=etcd.cjs.map')
  })

  test('is keyed by the hash at the end of each file, and all files are ASCII', () => {
    const bundle = join(ROOT, 'dist/bundle')
    const files = readdirSync(bundle).filter((name) => name.endsWith('.cjs'))
    expect(files.length).toBeGreaterThan(0)
    for (const file of files) {
      const bytes = readFileSync(join(bundle, file))
      expect(bytes.toString('latin1', bytes.length - 200), file).toMatch(/\n\/\/# sealed=\w{16} /)
      expect(bytes.every((byte) => byte < 0x80)).toBe(true)
    }
  })
})

describeWith(['daemon'], 'the bundled LevelDB wrapper', () => {
  /**
   * The files that a member loads from the installed LevelDB package if it reports this version.
   */
  function loadedOfStore(version: string): string {
    const script = `const about = require('classic-level/package.json')
      about.version = ${version}
      require('${ROOT}/bin/load-bundle.js').loadBundle()
      require('${ROOT}/dist/bundle/run-daemon.cjs')
      const names = Object.keys(require.cache).filter((file) => /classic-level.*js$/.test(file))
      process.stdout.write(names.map((file) => file.replace(/.*classic-level./, '')).join(' '))`
    return spawnSync(process.execPath, ['-e', script], { cwd: ROOT, encoding: 'utf8' }).stdout
  }

  test("replaces the installed package's JavaScript only if the versions match", () => {
    expect(loadedOfStore('about.version')).toBe('binding.js')
    expect(loadedOfStore('"3.99.0"')).toContain('index.js')
  })
})
