/**
 * The V8 code cache of the bundle, stored next to it. Compiling takes longer than the rest of a
 * start.
 *
 * A cache is valid only for the Node.js that made it. V8 accepts the cache of another patch release
 * and then crashes, so each version and architecture has a directory, and each file name contains
 * the hash of its source. A start leaves a marker file while it reads the cache. The marker of a
 * dead process discards the cache.
 */
const {
  accessSync,
  constants,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  unlinkSync,
  writeFileSync,
} = require('node:fs')
const { basename, join } = require('node:path')

const MARK = 'reading-'

function isRunning(pid) {
  // In a container every start has the same pid, so the marker is from an earlier process.
  if (pid === process.pid) return false
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return error.code === 'EPERM'
  }
}

class CodeCache {
  #folder
  #mark
  /** Whether an earlier start died while it read this cache. */
  #isDistrusted = false
  #isMarked = false

  /** `bundle` is the directory of the bundle. Each program has its own cache and markers. */
  constructor(bundle, program) {
    this.#folder = join(
      bundle,
      'compiled',
      `${program}-${process.version}-${process.platform}-${process.arch}`,
    )
    this.#mark = join(this.#folder, `${MARK}${process.pid}`)
  }

  /** Call before the first read. */
  begin() {
    try {
      const marks = readdirSync(this.#folder).filter((name) => name.startsWith(MARK))
      if (marks.some((name) => !isRunning(Number(name.slice(MARK.length))))) {
        this.#isDistrusted = true
        rmSync(this.#folder, { recursive: true, force: true })
        return
      }
      writeFileSync(this.#mark, '')
      this.#isMarked = true
    } catch {
      // There is no cache yet, or the directory is read-only.
    }
  }

  /** Call when the start has succeeded or the process exits normally. */
  end() {
    if (!this.#isMarked) return
    this.#isMarked = false
    try {
      unlinkSync(this.#mark)
    } catch {
      // The directory was removed.
    }
  }

  /** The cached code of a file whose source has this hash, or undefined. */
  read(file, hash) {
    if (this.#isDistrusted) return undefined
    try {
      return readFileSync(this.#nameOf(file, hash))
    } catch {
      return undefined
    }
  }

  /**
   * Stores the result of `compile`. That takes up to 100 ms, so this throws first if the directory
   * is not writable.
   */
  write(file, hash, compile) {
    mkdirSync(this.#folder, { recursive: true })
    accessSync(this.#folder, constants.W_OK)
    const name = this.#nameOf(file, hash)
    const unfinished = `${name}.${process.pid}`
    writeFileSync(unfinished, compile())
    renameSync(unfinished, name)
  }

  #nameOf(file, hash) {
    return join(this.#folder, `${basename(file, '.cjs')}-${hash}`)
  }
}

module.exports = { CodeCache }
