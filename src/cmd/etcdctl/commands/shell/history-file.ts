import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import type { Environment } from '../../session/environment.js'

const LINES_MAX = 1000
/** Readable by the owner only: the history contains keys and values. */
const MODE = 0o600
const DIRECTORY_MODE = 0o700

/** Match `--password` and similar flags, even if misspelled, and `user:password` arguments. */
const SECRET_FLAG = /(^|\s)-\S*(pas|pw|token)/i
const USER_WITH_COLON = /(^|\s)(-\S*user|u[ser]*\s).*:/i

/** Whether a line may be saved. Lines with a password or a leading space are not. */
export const isKept = (line: string): boolean =>
  line.trim() !== '' &&
  !line.startsWith(' ') &&
  !SECRET_FLAG.test(line) &&
  !USER_WITH_COLON.test(line)

/** The path of the history file; undefined if there is no home directory. */
export function historyFile({
  XDG_STATE_HOME,
  USERPROFILE,
  HOME = USERPROFILE,
}: Environment): string | undefined {
  if (XDG_STATE_HOME) return join(XDG_STATE_HOME, 'etcdctl', 'history')
  return HOME ? join(HOME, '.local', 'state', 'etcdctl', 'history') : undefined
}

/** The command history, including that of earlier shells. Without a file it is kept in memory. */
export class History {
  #lines: readonly string[] = []
  #file: string | undefined

  constructor(file: string | undefined) {
    this.#file = file
    this.#try((path) => {
      mkdirSync(dirname(path), { recursive: true, mode: DIRECTORY_MODE })
      if (!existsSync(path)) return
      chmodSync(path, MODE)
      const all = readFileSync(path, 'utf8').split('\n').filter(Boolean)
      this.#lines = all.slice(-LINES_MAX).reverse()
      if (all.length < 2 * LINES_MAX) return
      const unfinished = `${path}.${process.pid}`
      writeFileSync(unfinished, all.slice(-LINES_MAX).join('\n').concat('\n'), { mode: MODE })
      renameSync(unfinished, path)
    })
  }

  /** The newest first. */
  get lines(): readonly string[] {
    return this.#lines
  }

  add(line: string): void {
    if (!isKept(line) || line === this.#lines[0]) return
    this.#lines = [line, ...this.#lines.slice(0, LINES_MAX - 1)]
    this.#try((path) => appendFileSync(path, `${line}\n`, { mode: MODE }))
  }

  /** A file error only disables saving. It never fails a command. */
  #try(use: (path: string) => void): void {
    if (this.#file === undefined) return
    try {
      use(this.#file)
    } catch {
      this.#file = undefined
    }
  }
}
