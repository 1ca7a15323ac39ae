import { join, resolve, sep } from 'node:path'

/** The backend directory and its temporary siblings, such as `member/leveldb.receiving`. */
const BACKEND_DIRECTORY = /\/member\/leveldb(?:\.[^/]+)?(?:\/|$)/

/**
 * An error message if new data must not be written to these directories. A member deletes its
 * backend directory when it installs a snapshot, and does not start if `proxy` exists.
 */
export function reservedPathProblem(location: {
  readonly dataDir: string
  readonly walDir: string
}): string | undefined {
  const { dataDir, walDir } = location
  const inBackend = [dataDir, walDir].find((path) =>
    BACKEND_DIRECTORY.test(resolve(path).replaceAll(sep, '/')),
  )
  if (inBackend !== undefined) {
    return `${inBackend} is reserved for the backend of a member: choose another directory`
  }
  if (!(resolve(walDir) + sep).startsWith(resolve(join(dataDir, 'proxy')) + sep)) return undefined
  return `${walDir} is reserved for the v2 proxy: choose another WAL directory`
}
