/**
 * Errors of failed system calls, for tests that replace a port. They have the form that Node.js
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

/** On Windows, libuv has numbers of its own. It has none for EDQUOT, so that one is Linux's. */
function errnoOf(name: keyof typeof constants.errno): number {
  const known = [...getSystemErrorMap()].find(([, [code]]) => code === name)
  return known?.[0] ?? -(constants.errno[name] ?? 122)
}

/** The error of an asynchronous call of node:fs. Calls that take a descriptor have no `path`. */
export function systemError(
  name: SystemErrorName,
  syscall = 'write',
  path?: string,
): NodeJS.ErrnoException {
  const errno = errnoOf(name)
  const code = getSystemErrorName(errno)
  const reason = getSystemErrorMap().get(errno)?.[1] ?? code
  const message = `${code}: ${reason}, ${syscall}${path === undefined ? '' : ` '${path}'`}`
  return Object.assign(new Error(message), { errno, code, syscall }, path !== undefined && { path })
}

/** The errors of a connection attempt whose form is checked. */
export const CONNECT_ERRORS = ['ECONNREFUSED', 'EHOSTUNREACH', 'ETIMEDOUT'] as const

/** The error of a socket of node:net. Only `connect` has a `remote`. */
export function socketError(
  code: (typeof CONNECT_ERRORS)[number] | 'ECONNRESET' | 'EPIPE',
  syscall: 'connect' | 'read' | 'write',
  remote?: { readonly address: string; readonly port: number },
): NodeJS.ErrnoException {
  const message = `${syscall} ${code}${remote ? ` ${remote.address}:${remote.port}` : ''}`
  return Object.assign(new Error(message), { errno: errnoOf(code), code, syscall }, remote)
}

/** The error of `dns.lookup`. */
export function lookupError(code: 'ENOTFOUND' | 'EAI_AGAIN', hostname: string): Error {
  const fields = { errno: code === 'ENOTFOUND' ? -3008 : -3001, code, syscall: 'getaddrinfo' }
  return Object.assign(new Error(`getaddrinfo ${code} ${hostname}`), fields, { hostname })
}
