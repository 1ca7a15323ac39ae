import { type Stats, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { isError } from '../../base/any-realm.js'
import { failureText } from '../../base/failure-text.js'

/** The path itself or its nearest ancestor that this process can stat. */
function nearest(path: string): { readonly path: string; readonly stats: Stats } | undefined {
  for (let at = path; ; at = dirname(at)) {
    try {
      return { path: at, stats: statSync(at) }
    } catch {
      if (at === dirname(at)) return undefined
    }
  }
}

/**
 * Explains a permission error by naming the directory's owner and the user of this process. In
 * containers, a volume often belongs to another uid. Returns '' if ownership is not the cause.
 */
export function ownerHint(path: string, reason: string | undefined): string {
  const user = process.getuid?.()
  if (user === undefined || (reason !== 'EACCES' && reason !== 'EPERM')) return ''
  const found = nearest(path)
  if (found === undefined) return ''
  const { uid, gid } = found.stats
  if (uid === user) return ''
  const owner = `${found.path} belongs to user ${uid}, group ${gid}`
  const advice = `change the owner, or start a container with --user ${uid}`
  return ` (${owner}; this process runs as user ${user}, group ${process.getgid?.()}; ${advice})`
}

/** The message of an error, with `ownerHint` appended if access to a path was denied. */
export function failureWithOwner(error: unknown): string {
  const text = failureText(error)
  for (let at = error; isError(at); at = at.cause) {
    const { code, path } = at as NodeJS.ErrnoException
    const hint = path === undefined ? '' : ownerHint(path, code)
    if (hint !== '') return text + hint
  }
  return text
}
