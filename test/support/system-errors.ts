/**
 * Errors of failed file operations, for tests that replace a port. They have the form that Node.js
 * gives them: test/base/system-error.test.ts compares each one with the real error.
 */
import { constants } from 'node:os'
import { getSystemErrorMap, getSystemErrorName } from 'node:util'

/** The errors whose form is checked. */
export const SYSTEM_ERRORS = [
  'EACCES',
  'EAGAIN',
  'EDQUOT',
  'EFBIG',
  'EIO',
  'EMFILE',
  'ENOENT',
  'ENOSPC',
  'EPIPE',
] as const
export type SystemErrorName = (typeof SYSTEM_ERRORS)[number]

/** The error of an asynchronous call of node:fs. Calls that take a descriptor have no `path`. */
export function systemError(
  name: SystemErrorName,
  syscall = 'write',
  path?: string,
): NodeJS.ErrnoException {
  const errno = -constants.errno[name]
  const code = getSystemErrorName(errno)
  const reason = getSystemErrorMap().get(errno)?.[1] ?? code
  const message = `${code}: ${reason}, ${syscall}${path === undefined ? '' : ` '${path}'`}`
  return Object.assign(new Error(message), { errno, code, syscall }, path !== undefined && { path })
}
