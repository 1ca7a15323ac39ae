/** The one place that decides what a failed system call means. */
import { isError } from './any-realm.js'

/**
 * Error numbers for which Node.js has no name. It reports their `code` as `UNKNOWN` or as
 * `Unknown system error -122`, depending on the call and on its version.
 */
const UNNAMED: ReadonlyMap<unknown, string> = new Map([
  [-122, 'EDQUOT'],
  // macOS and the BSDs. No file system of Linux returns this number.
  [-69, 'EDQUOT'],
])

/** Go's messages for system call errors, which operators know from etcd. */
const REASONS: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EDQUOT: 'disk quota exceeded',
  EEXIST: 'file exists',
  EISDIR: 'is a directory',
  ENOENT: 'no such file or directory',
  ENOSPC: 'no space left on device',
  ENOTDIR: 'not a directory',
  EPERM: 'operation not permitted',
  EROFS: 'read-only file system',
}

/** The failures that a caller can act on. Everything else is `IO`. */
export type FailureKind = 'NOT_FOUND' | 'EXISTS' | 'NO_SPACE' | 'DENIED' | 'NO_DESCRIPTORS' | 'IO'

const KINDS: Readonly<Record<string, FailureKind>> = {
  ENOENT: 'NOT_FOUND',
  ENOTDIR: 'NOT_FOUND',
  EEXIST: 'EXISTS',
  ENOTEMPTY: 'EXISTS',
  // Also a file system without free inodes. EFBIG is not listed: free space does not cure it.
  ENOSPC: 'NO_SPACE',
  EDQUOT: 'NO_SPACE',
  EACCES: 'DENIED',
  EPERM: 'DENIED',
  EROFS: 'DENIED',
  EMFILE: 'NO_DESCRIPTORS',
  ENFILE: 'NO_DESCRIPTORS',
}

/** LevelDB drops the number, and keeps only the text of glibc, musl or macOS. */
const LEVELDB_NO_SPACE = /: (No space left on device|Dis[ck] quota exceeded|Quota exceeded)$/

const fieldsOf = (error: unknown): { readonly code?: unknown; readonly errno?: unknown } =>
  typeof error === 'object' && error !== null ? error : {}

/** The name of the error's number, such as `EDQUOT`; otherwise its `code`, if that is a string. */
export function systemErrorName(error: unknown): string | undefined {
  const { code, errno } = fieldsOf(error)
  return UNNAMED.get(errno) ?? (typeof code === 'string' ? code : undefined)
}

/** Go's message for the error; undefined if it has no number or is not listed. */
export const systemReason = (error: unknown): string | undefined =>
  REASONS[systemErrorName(error) ?? '']

/** The error's message, with the name and the reason that Node.js does not know. */
export function systemMessage(error: Error): string {
  const name = UNNAMED.get(fieldsOf(error).errno)
  if (name === undefined) return error.message
  return error.message.replace(/^unknown[^,]*/i, `${name}: ${REASONS[name]}`)
}

/** Classifies an error of Node.js, LevelDB or the `Disk` port. The innermost cause decides. */
export function failureKind(error: unknown): FailureKind {
  if (!isError(error)) return 'IO'
  if (isError(error.cause)) return failureKind(error.cause)
  const name = systemErrorName(error) ?? ''
  if (error.name === 'DiskError') return name as FailureKind
  return KINDS[name] ?? (LEVELDB_NO_SPACE.test(error.message) ? 'NO_SPACE' : 'IO')
}
