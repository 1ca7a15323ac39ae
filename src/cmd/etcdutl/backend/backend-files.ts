/** The size and the owner of the files of a backend. */
import { lchownSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

const pathsIn = (directory: string): readonly string[] =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => join(directory, name))

/** The size of all files in a directory and its subdirectories. */
export const directoryBytes = (directory: string): number =>
  pathsIn(directory)
    .map((path) => statSync(path))
    .reduce((sum, found) => sum + (found.isFile() ? found.size : 0), 0)

/**
 * Changes the owner of the backend's files to that of `model`. If root owned the files that a
 * command created, the member's user could no longer open the backend.
 */
export function restoreOwnership(directory: string, model: string): void {
  if (process.getuid?.() !== 0) return
  const { uid, gid } = statSync(model)
  for (const path of [directory, ...pathsIn(directory)]) lchownSync(path, uid, gid)
}
