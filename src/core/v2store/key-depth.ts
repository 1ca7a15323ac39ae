/**
 * Limits on new keys. A snapshot has the full path of every node, so its size grows with the square
 * of a key's depth. The limits are checked before proposing: etcd members apply any key.
 */

/** Path elements of a key. */
export const KEY_DEPTH_MAX = 256
/** Total length of the paths of a key's directories, in characters. */
const DIRECTORY_PATHS_LENGTH_MAX = 256 * 1024

/** Why this key (clean, without the namespace) must not be created; undefined if it may be. */
export function keyDepthProblem(key: string): string | undefined {
  let depth = 1
  let pathsLength = 0
  for (let at = key.indexOf('/', 1); at !== -1; at = key.indexOf('/', at + 1)) {
    if (++depth > KEY_DEPTH_MAX) return `the key has more than ${KEY_DEPTH_MAX} levels`
    pathsLength += at
  }
  if (pathsLength <= DIRECTORY_PATHS_LENGTH_MAX) return undefined
  const limit = `${DIRECTORY_PATHS_LENGTH_MAX} characters`
  return `the paths of the key's directories add up to more than ${limit}`
}
