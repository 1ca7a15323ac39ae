/** Parses the requests that the fast path serves from the raw bytes of a connection. */
import type { HttpAccess } from '../../../base/net/http-access.js'
import { type FormBody, parseFormBody } from '../request/form-body.js'
import { Form } from '../request/go-form.js'
import { cleanMuxPath, parseTarget, type Target } from '../request/go-path.js'
import type { HeaderList } from '../response/send.js'
import { parseSimpleHeaders, type SimpleHeaders } from './header-parser.js'

/** A request with longer headers goes to Node's parser, which has its own limit. */
const FAST_PATH_HEADER_BYTES_MAX = 8 * 1024
/** A request with a longer body goes to Node's parser. */
const FAST_PATH_BODY_BYTES_MAX = 64 * 1024

export const HEADERS_END = '\r\n\r\n'
const VERSION = ' HTTP/1.1'
const METHODS = ['GET', 'PUT', 'POST', 'DELETE']

/** The request line of a POST route. */
const callLine = (path: string): string => `POST ${path}${VERSION}`

const NO_TARGET: Target = { path: '', query: '', hasQuery: false }

interface PostCall {
  readonly path: string
  readonly body: string
}

interface SimpleRequest {
  readonly method: string
  readonly target: Target
  /** Headers that the access rules add to the response. */
  readonly baseHeaders: HeaderList
  readonly form: FormBody | undefined
  readonly authorization: string
  /** Whether the client wants the connection closed after the response. */
  readonly isLast: boolean
  /** Set for a POST route; `method`, `target` and `form` are then unused. */
  readonly call: PostCall | undefined
  /** Bytes of headers and body. If fewer were read, `form` and `call` hold a partial body. */
  readonly length: number
}

/** The start of a request line: a method and a path. */
interface LineStart {
  readonly method: string
  readonly path: string
  /** Whether the paths below `path` match too. */
  readonly isPrefix: boolean
  readonly text: string
}

function lineStart(method: string, path: string, isPrefix: boolean): LineStart {
  return { method, path, isPrefix, text: `${method} ${path}` }
}

export class SimpleRequestParser {
  readonly #access: HttpAccess
  readonly #lineStarts: readonly LineStart[]
  readonly #calls: ReadonlyMap<string, string>
  #block = ''
  #fields: SimpleHeaders | undefined

  /** The arguments after `access` are the paths of the prefix route, if any, and of the others. */
  constructor(
    access: HttpAccess,
    prefix: string | undefined,
    callPaths: readonly string[] = [],
    getPaths: readonly string[] = [],
  ) {
    this.#access = access
    this.#lineStarts = [
      ...(prefix === undefined ? [] : METHODS.map((method) => lineStart(method, prefix, true))),
      // A path may start with a shorter one.
      ...getPaths
        .toSorted((left, right) => right.length - left.length)
        .map((path) => lineStart('GET', path, false)),
    ]
    this.#calls = new Map(callPaths.map((path) => [callLine(path), path]))
  }

  /**
   * Parses the request at the start of `bytes`. Returns `undefined` if the request must go to
   * Node's parser, which includes incomplete headers.
   */
  parse(bytes: Buffer): SimpleRequest | undefined {
    const text = bytes.toString('latin1', 0, Math.min(bytes.length, FAST_PATH_HEADER_BYTES_MAX))
    const start = this.#lineStartOf(text)
    if (start === undefined) return this.#parseCall(text, bytes)
    const { method } = start
    const lineEnd = text.indexOf('\r\n')
    const headEnd = text.indexOf(HEADERS_END, lineEnd)
    if (headEnd <= lineEnd || !text.startsWith(VERSION, lineEnd - VERSION.length)) return undefined
    const target = plainTarget(text.slice(method.length + 1, lineEnd - VERSION.length), start)
    const fields = this.#fieldsOf(text.slice(lineEnd + 2, headEnd))
    if (target === undefined || fields === undefined) return undefined
    const baseHeaders = this.#access(fields.host)
    if (baseHeaders === undefined) return undefined
    const bodyStart = headEnd + HEADERS_END.length
    const length = bodyStart + fields.contentLength
    if (fields.contentLength > FAST_PATH_BODY_BYTES_MAX) return undefined
    const hasForm = method === 'PUT' || method === 'POST'
    const form = hasForm ? plainForm(fields, bytes, bodyStart) : undefined
    const { authorization, isLast } = fields
    return { method, target, baseHeaders, form, length, authorization, isLast, call: undefined }
  }

  #parseCall(text: string, bytes: Buffer): SimpleRequest | undefined {
    const lineEnd = text.indexOf('\r\n')
    const path = this.#calls.get(text.slice(0, lineEnd))
    if (path === undefined) return undefined
    const headEnd = text.indexOf(HEADERS_END, lineEnd)
    const fields = headEnd <= lineEnd ? undefined : this.#fieldsOf(text.slice(lineEnd + 2, headEnd))
    if (fields === undefined || fields.hasGrpc) return undefined
    const baseHeaders = this.#access(fields.host)
    const bodyStart = headEnd + HEADERS_END.length
    const length = bodyStart + fields.contentLength
    if (fields.contentLength > FAST_PATH_BODY_BYTES_MAX) return undefined
    if (baseHeaders === undefined) return undefined
    const isInText = length <= text.length
    const body = isInText
      ? text.slice(bodyStart, length)
      : bytes.toString('latin1', bodyStart, length)
    const call = { path, body }
    const { authorization, isLast } = fields
    return {
      method: 'POST',
      target: NO_TARGET,
      baseHeaders,
      form: undefined,
      length,
      authorization,
      isLast,
      call,
    }
  }

  /** The `User-Agent` of the request that `parse` has just returned; empty if it has none. */
  get userAgent(): string {
    return this.#fields?.userAgent ?? ''
  }

  /** Clients repeat the same headers, so the last result is cached. */
  #fieldsOf(block: string): SimpleHeaders | undefined {
    if (block !== this.#block) {
      this.#block = block
      this.#fields = parseSimpleHeaders(block)
    }
    return this.#fields
  }

  #lineStartOf(text: string): LineStart | undefined {
    for (const start of this.#lineStarts) if (text.startsWith(start.text)) return start
    return undefined
  }
}

/** The common case: a path that needs no decoding or cleaning and has no query. */
const PLAIN_PATH = /^(?:\/[\w~!$&'()*+,:;=@-][\w~!$&'()*+,:;=@.-]*)*\/?$/

/** The target, if its path is clean and is the route's path, or below its prefix. */
function plainTarget(raw: string, { path, isPrefix }: LineStart): Target | undefined {
  const target = PLAIN_PATH.test(raw) ? { path: raw, query: '', hasQuery: false } : cleanTarget(raw)
  const next = target?.path.charAt(path.length)
  return next === '' || (isPrefix && next === '/') ? target : undefined
}

/** Decodes a target; `undefined` if it is malformed or needs a redirect to its clean form. */
function cleanTarget(raw: string): Target | undefined {
  const url = escapeBytes(raw)
  if (!/^[\x21-\x7e]+$/.test(url)) return undefined
  const target = parseTarget(url)
  return target !== undefined && cleanMuxPath(target.path) === target.path ? target : undefined
}

function plainForm(fields: SimpleHeaders, bytes: Buffer, start: number): FormBody | undefined {
  const kind = fields.formKind
  if (kind === 'none') return undefined
  if (kind !== 'form') return { form: new Form(), problem: kind.problem }
  return parseFormBody(bytes.subarray(start, start + fields.contentLength))
}

/**
 * Percent-escapes the non-ASCII bytes of a latin1 string. curl sends a path as typed; Go accepts
 * that, but Node's parser does not.
 */
const escapeBytes = (text: string): string =>
  /[\x80-\xff]/.test(text)
    ? text.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`)
    : text

/** Applies `escapeBytes` to the request line before Node's parser reads it. */
export function withEscapedTarget(bytes: Buffer): Buffer {
  const lineEnd = bytes.indexOf('\r\n')
  if (lineEnd === -1 || lineEnd > FAST_PATH_HEADER_BYTES_MAX) return bytes
  const line = bytes.toString('latin1', 0, lineEnd)
  const escaped = escapeBytes(line)
  if (escaped === line) return bytes
  return Buffer.concat([Buffer.from(escaped, 'latin1'), bytes.subarray(lineEnd)])
}
