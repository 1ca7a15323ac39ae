/**
 * URL paths as Go's server handles them: decoding, cleaning, and the redirect to the clean path.
 */
import { bytesFromText } from '../../../base/bytes/byte-text.js'
import { decodeEscapes } from './go-form.js'

/** A request target, split into its decoded path and its query. */
export interface Target {
  readonly path: string
  /** As sent, without the question mark. */
  readonly query: string
  /** Whether there was a question mark. Go's redirects drop a lone one. */
  readonly hasQuery: boolean
}

/** Splits a request target; `undefined` when its path has a malformed escape. */
export function parseTarget(url: string): Target | undefined {
  const origin = url.startsWith('/') ? url : stripOrigin(url)
  const mark = origin.indexOf('?')
  const rawPath = mark === -1 ? origin : origin.slice(0, mark)
  const query = mark === -1 ? '' : origin.slice(mark + 1)
  const path = rawPath.includes('%') ? decodeEscapes(Buffer.from(rawPath)) : rawPath
  return typeof path === 'string' ? { path, query, hasQuery: mark !== -1 } : undefined
}

/** The origin form of a target in absolute form (`http://host/path`). */
function stripOrigin(url: string): string {
  const match = /^[a-zA-Z][a-zA-Z0-9+.-]*:\/\/[^/?]*(.*)$/.exec(url)
  const rest = match?.[1] ?? url
  return rest === '' || rest.startsWith('?') ? `/${rest}` : rest
}

/** Whether Go's path.Clean would leave `path` unchanged, apart from a trailing slash. */
function isCleanPath(path: string): boolean {
  return path.startsWith('/') && !path.includes('//') && !/\/\.{1,2}(?:\/|$)/.test(path)
}

/** Cleans a path as Go's mux does: absolute, without `//`, `.` and `..`; a trailing slash stays. */
export function cleanMuxPath(path: string): string {
  const absolute = path.startsWith('/') ? path : `/${path}`
  if (isCleanPath(absolute)) return absolute
  const kept: string[] = []
  for (const element of absolute.split('/')) {
    if (element === '' || element === '.') continue
    if (element === '..') kept.pop()
    else kept.push(element)
  }
  const clean = `/${kept.join('/')}`
  return absolute.endsWith('/') && clean !== '/' ? `${clean}/` : clean
}

/** Every character that Go's URL.String escapes in a path. */
const ESCAPED_IN_PATH = /[^A-Za-z0-9\-_.~$&+,/:;=@]/gu

const percent = (text: string): string =>
  [...bytesFromText(text)]
    .map((byte) => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`)
    .join('')

/** A decoded path as Go writes it in a URL. */
export const escapePath = (path: string): string => path.replace(ESCAPED_IN_PATH, percent)

/** Formats a target as Go does. Forwarding uses this validated form, never the raw input. */
export const formatTarget = ({ path, query }: Target): string =>
  escapePath(path) + (query === '' ? '' : `?${query}`)
