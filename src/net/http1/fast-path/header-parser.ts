/**
 * Parses the headers of simple HTTP/1.1 requests. Anything unusual is left to Node's parser, which
 * decides whether it is valid HTTP.
 */

import { isFromBrowser } from '../request/browser.js'
import { ETCD_AUTHORIZATION } from '../request/etcd-authorization.js'
import { type FormKind, formKind } from '../request/form-body.js'

/** The headers that the fast path uses. */
export interface SimpleHeaders {
  readonly host: string
  /** Whether the Content-Type announces a form. */
  readonly formKind: FormKind
  /** Empty if absent. */
  readonly authorization: string
  /** Empty if absent. */
  readonly userAgent: string
  /** Whether there is a `Grpc-*` header. */
  readonly hasGrpc: boolean
  /** Whether there is a `Connection: close` header. */
  readonly isLast: boolean
  /** Bytes of the body; 0 when there is none. */
  readonly contentLength: number
}

/**
 * Headers left to Node: other framing, upgrades, interim responses, the origin of a web page and
 * the console's credentials.
 */
const UNUSUAL = new Set([
  'transfer-encoding',
  'upgrade',
  'origin',
  'expect',
  'trailer',
  'te',
  ETCD_AUTHORIZATION,
])
/** Headers that the fast path uses. Each may occur only once. */
const KNOWN = new Set(['host', 'content-type', 'content-length', 'authorization'])

const NAME = /[!#$%&'*+\-.^_`|~0-9A-Za-z]+/.source
const VALUE = /[\x21-\x7e\x80-\xff](?:[\x20-\x7e\x80-\xff\t]*[\x21-\x7e\x80-\xff])?/.source
/** Any other host is left to Node. */
const HOST = /^[\w.:[\]-]+$/
/** The two runs of blanks must never be adjacent: backtracking would take quadratic time. */
const FIELD = new RegExp(`^(${NAME}):[ \\t]*(?:(${VALUE})[ \\t]*)?$`)

/**
 * Parses the header lines (latin1, without the final empty line). Returns `undefined` if the
 * request must go to Node's parser.
 */
export function parseSimpleHeaders(block: string): SimpleHeaders | undefined {
  const found = new Map<string, string>()
  let hasGrpc = false
  let isLast = false
  for (const line of block.split('\r\n')) {
    const match = FIELD.exec(line)
    const name = match?.[1]?.toLowerCase()
    if (name === undefined) return undefined
    const value = match?.[2] ?? ''
    if (UNUSUAL.has(name)) return undefined
    if (name === 'connection') {
      if (/^close$/i.test(value)) isLast = true
      else if (!/^keep-alive$/i.test(value)) return undefined
    }
    hasGrpc ||= name.startsWith('grpc-')
    if (found.has(name) && KNOWN.has(name)) return undefined
    // Empty credentials are rejected, unlike absent ones.
    if (name === 'authorization' && value === '') return undefined
    // Node's parser rejects a tab after the length.
    if (name === 'content-length' && line.includes('\t')) return undefined
    found.set(name, value)
  }
  if (isFromBrowser((name) => found.get(name))) return undefined
  const host = found.get('host')
  const length = found.get('content-length') ?? '0'
  if (host === undefined || !HOST.test(host)) return undefined
  if (!/^[0-9]{1,9}$/.test(length)) return undefined
  return {
    host,
    formKind: formKind(found.get('content-type')),
    authorization: found.get('authorization') ?? '',
    userAgent: found.get('user-agent') ?? '',
    hasGrpc,
    isLast,
    contentLength: Number(length),
  }
}
