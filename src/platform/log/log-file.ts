import {
  closeSync,
  createReadStream,
  createWriteStream,
  fstatSync,
  renameSync,
  writeSync,
} from 'node:fs'
import { readdir, rename, rm, stat } from 'node:fs/promises'
import { basename, dirname, extname, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'

/**
 * When a log file is rotated, and how long rotated files are kept. All zero: at 100 MB, forever.
 */
export interface RotationRules {
  /** 0 = 100. */
  readonly megabytesMax: number
  /** Days to keep a rotated file; 0 = forever. */
  readonly daysMax: number
  /** Number of rotated files to keep; 0 = all. */
  readonly filesMax: number
  readonly isLocalTime: boolean
  readonly isCompressed: boolean
}

const MEGABYTE = 1024 * 1024
const DEFAULT_MEGABYTES = 100
const DAY_MS = 24 * 60 * 60 * 1000
const NEWLINE = 0x0a
const COMPRESSED = '.gz'

/** `2026-12-18T04-25-09.123`, in local time or UTC, so that names sort by age. */
function stamp(now: Date, isLocalTime: boolean): string {
  const offsetMs = isLocalTime ? now.getTimezoneOffset() * 60_000 : 0
  return new Date(now.getTime() - offsetMs).toISOString().slice(0, -1).replaceAll(':', '-')
}

/**
 * A log file. With rules, it is rotated when full, as in etcd: `log.txt` becomes
 * `log-2026-12-18T04-25-09.123.txt`, and excess or expired files are removed. A failed rotation
 * loses no lines: the file keeps growing.
 */
export class LogFile {
  readonly #path: string
  readonly #rules: RotationRules | undefined
  readonly #open: () => number
  #bytesMax = Number.POSITIVE_INFINITY
  #descriptor: number | undefined
  #bytes = 0
  /** A line was partly written, and its remainder belongs in the same file. */
  #isInLine = false
  #tidying: Promise<void> = Promise.resolve()

  /** `open` opens the path for appending, and creates the file if it is missing. */
  constructor(path: string, rules: RotationRules | undefined, open: () => number) {
    this.#path = path
    this.#rules = rules
    this.#open = open
  }

  /** Opens the file now, so that errors surface at startup. */
  prepare(): void {
    this.#descriptor = this.#open()
    const found = fstatSync(this.#descriptor)
    this.#bytes = found.size
    // A device or a pipe is never rotated.
    if (this.#rules === undefined || !found.isFile()) return
    this.#bytesMax = (this.#rules.megabytesMax || DEFAULT_MEGABYTES) * MEGABYTE
  }

  /** Writes a line or the rest of one; returns how many bytes were taken. */
  write(bytes: Uint8Array): number {
    if (this.#descriptor === undefined) this.prepare()
    const isFull = this.#bytes > 0 && this.#bytes + bytes.length > this.#bytesMax
    if (isFull && !this.#isInLine && this.#rules !== undefined) this.#rotate(this.#rules)
    const taken = writeSync(this.#descriptor ?? -1, bytes)
    this.#bytes += taken
    this.#isInLine = bytes[taken - 1] !== NEWLINE
    return taken
  }

  /** A later write opens the file again. */
  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor)
    this.#descriptor = undefined
  }

  /** Resolves when rotated files have been compressed and pruned. */
  tidied(): Promise<void> {
    return this.#tidying
  }

  #rotate(rules: RotationRules): void {
    const extension = extname(this.#path)
    const stem = this.#path.slice(0, this.#path.length - extension.length)
    const old = this.#descriptor
    // After a failure, retry when the same amount has been written again.
    this.#bytes = 0
    try {
      renameSync(this.#path, `${stem}-${stamp(new Date(), rules.isLocalTime)}${extension}`)
    } catch (error) {
      // Another program may have moved the file; start a new one anyway.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') return
    }
    try {
      this.prepare()
    } catch {
      return
    }
    if (old !== undefined) closeSync(old)
    this.#tidying = this.#tidying.then(() => this.#tidy(rules)).catch(() => undefined)
  }

  async #tidy({ daysMax, filesMax, isCompressed }: RotationRules): Promise<void> {
    const directory = dirname(this.#path)
    const extension = extname(this.#path)
    const prefix = `${basename(this.#path, extension)}-`
    const isRotated = (name: string): boolean =>
      name.startsWith(prefix) &&
      /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}$/.test(
        name.slice(prefix.length).replace(COMPRESSED, '').replace(extension, ''),
      )
    const newestFirst = (await readdir(directory)).filter(isRotated).sort().reverse()
    for (const [at, name] of newestFirst.entries()) {
      const path = join(directory, name)
      const isTooMany = filesMax > 0 && at >= filesMax
      const isTooOld = daysMax > 0 && Date.now() - (await stat(path)).mtimeMs > daysMax * DAY_MS
      if (isTooMany || isTooOld) await rm(path, { force: true })
      else if (isCompressed && !name.endsWith(COMPRESSED)) await compress(path)
    }
  }
}

/** Removes the original only when the compressed file is complete. */
async function compress(path: string): Promise<void> {
  const unfinished = `${path}.tmp`
  try {
    const { mode } = await stat(path)
    await pipeline(createReadStream(path), createGzip(), createWriteStream(unfinished, { mode }))
    await rename(unfinished, `${path}${COMPRESSED}`)
    await rm(path)
  } catch (error) {
    await rm(unfinished, { force: true })
    throw error
  }
}
