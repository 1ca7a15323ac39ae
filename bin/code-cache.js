/**
 * V8's compiled form of the bundle, kept beside it: compiling takes longer than all else that a start does.
 *
 * A form fits only the Node.js that made it. V8 checks less than that: it takes the form of another patch release and then
 * crashes. So there is a folder for each version and architecture, and the name of each form has the hash of its source.
 * A start leaves a mark while it reads forms; where the mark of a process that has died is found, they are not read again.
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
  // In a container every start has the same number: the mark is then of one that ended.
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
  /** Whether an earlier start died while it read the forms that are here. */
  #isDistrusted = false
  #isMarked = false

  /** `bundle`: the folder of the bundle's files. Each program has forms and marks of its own. */
  constructor(bundle, program) {
    this.#folder = join(
      bundle,
      'compiled',
      `${program}-${process.version}-${process.platform}-${process.arch}`,
    )
    this.#mark = join(this.#folder, `${MARK}${process.pid}`)
  }

  /** Before the first form is read. */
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
      // There are none yet, or this user may only read here.
    }
  }

  /** The start went well, or ended in an orderly way. */
  end() {
    if (!this.#isMarked) return
    this.#isMarked = false
    try {
      unlinkSync(this.#mark)
    } catch {
      // Someone removed the folder.
    }
  }

  /** The compiled form of a file whose source has this hash; undefined if there is none that fits. */
  read(file, hash) {
    if (this.#isDistrusted) return undefined
    try {
      return readFileSync(this.#nameOf(file, hash))
    } catch {
      return undefined
    }
  }

  /**
   * Keeps what `compile` gives as the compiled form of a file. That takes up to a tenth of a second, so it throws first
   * when the folder cannot be written.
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
