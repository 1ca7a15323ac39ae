import { realpathSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { statPath } from './stat-path.js'

/**
 * Writes a file atomically, even if the process crashes. A path that is not a regular file, such as
 * a terminal, is written directly. By default, only the owner can read it. Throws system errors.
 */
export function writeFileAtomically(path: string, content: string, mode = 0o600): void {
  const isFile = (name: string) => statPath(name)?.isFile()
  const found = isFile(path)
  if (found === false) {
    writeFileSync(path, content)
    return
  }
  // Preserve a symbolic link by replacing its target.
  const target = found === true ? realpathSync(path) : path
  const unfinished = `${target}.part`
  try {
    writeFileSync(unfinished, content, { mode, flush: true })
    renameSync(unfinished, target)
  } catch (error) {
    if (isFile(unfinished) === true) rmSync(unfinished)
    throw error
  }
}
