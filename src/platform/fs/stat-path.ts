import { type Stats, statSync } from 'node:fs'

/**
 * Stats a path; undefined if it does not exist. That includes ENOTDIR (a parent is a file), for
 * which Node.js throws.
 */
export function statPath(path: string): Stats | undefined {
  try {
    return statSync(path, { throwIfNoEntry: false })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOTDIR') return undefined
    throw error
  }
}
