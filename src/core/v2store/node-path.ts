/** Paths of the v2 tree: absolute, cleaned as Go's path.Clean does. */

/** Fast check, without splitting, for the common case that `path` is already clean. */
function isClean(path: string): boolean {
  if (!path.startsWith('/')) return false
  if (path.length === 1) return true
  return !path.endsWith('/') && !path.includes('//') && !path.includes('/.')
}

/** `path` made absolute, without empty, `.` and `..` elements and without a trailing slash. */
export function cleanPath(path: string): string {
  if (isClean(path)) return path
  const kept: string[] = []
  for (const element of path.split('/')) {
    if (element === '' || element === '.') continue
    if (element === '..') kept.pop()
    else kept.push(element)
  }
  return `/${kept.join('/')}`
}

/** The last element of a clean path; empty for the root. */
export const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1)

/** The path of `name` in the directory at `parent`. */
export const childPath = (parent: string, name: string): string =>
  parent === '/' ? `/${name}` : `${parent}/${name}`

/**
 * Whether a path element between the watched path and the event's path starts with `_`. A deleted
 * directory may be above the watched path, in which case nothing is hidden.
 */
export const isHiddenBelow = (watchedPath: string, eventPath: string): boolean =>
  `/${eventPath.slice(watchedPath.length)}`.includes('/_')

/** Whether the clean `path` is `directory` or one of its descendants. */
export const isAtOrBelow = (path: string, directory: string): boolean =>
  path.startsWith(directory) &&
  (path.length === directory.length || path[directory.length] === '/' || directory === '/')
