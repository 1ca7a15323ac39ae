import type { RpcFailure, RpcMethod } from '../../ports/rpc.js'
import type { RequestFields } from '../http2/request-fields.js'
import type { ContentType } from './response-headers.js'
import { goQuote, STATUS } from './status.js'
import { parseTimeout } from './timeout.js'

/** How the messages of a request are compressed. */
export type MessageEncoding = 'identity' | 'gzip'

/** Why a request is rejected before it reaches a handler. */
export interface Rejection {
  readonly httpStatus: number
  readonly failure: RpcFailure
}

/** The parsed headers of a gRPC request. Shared by all calls with the same header fields. */
export interface RequestHeaders {
  /** Metadata, flat: name, value... */
  readonly fields: readonly string[]
  readonly path: string
  readonly method: RpcMethod | undefined
  /** Present if the call is rejected; `method` is then undefined. */
  readonly rejection: Rejection | undefined
  /** Present if the content type does not mention gRPC at all: a plain HTTP request. */
  readonly http: RequestFields | undefined
  /** The `grpc-timeout` header; Infinity if there is none. */
  readonly timeoutMs: number
  readonly encoding: MessageEncoding
  readonly responseType: ContentType
}

/** The methods of a server, by path and by service. */
export class MethodTable {
  readonly #byPath = new Map<string, RpcMethod>()
  readonly #services = new Set<string>()

  constructor(methods: readonly RpcMethod[]) {
    for (const method of methods) {
      this.#byPath.set(method.path, method)
      this.#services.add(method.path.slice(1, method.path.lastIndexOf('/')))
    }
  }

  /** Full names of the services. */
  get services(): readonly string[] {
    return [...this.#services]
  }

  /** The method, or grpc-go's error message for an unknown path. */
  find(path: string): RpcMethod | string {
    const method = this.#byPath.get(path)
    if (method !== undefined) return method
    const cut = path.lastIndexOf('/')
    if (!path.startsWith('/') || cut <= 0) return `malformed method name: ${goQuote(path)}`
    const service = path.slice(1, cut)
    return this.#services.has(service)
      ? `unknown method ${path.slice(cut + 1)} for service ${service}`
      : `unknown service ${service}`
  }
}

/** Validates the request headers as grpc-go does, in the same order and with the same messages. */
export function parseRequestHeaders(request: RequestFields, methods: MethodTable): RequestHeaders {
  const { fields, path } = request
  let contentType = ''
  let encoding = 'identity'
  let timeoutMs = Number.POSITIVE_INFINITY
  let badField = ''
  for (let at = 0; at < fields.length; at += 2) {
    const name = fields[at] ?? ''
    const value = fields[at + 1] ?? ''
    if (name === 'content-type') contentType = value
    else if (name === 'grpc-encoding') encoding = value
    else if (name === 'grpc-timeout') {
      const parsed = parseTimeout(value)
      if (typeof parsed === 'number') timeoutMs = parsed
      else badField = `malformed grpc-timeout: ${parsed}`
    } else if (name.endsWith('-bin') && !isBase64(value)) {
      badField = `malformed binary metadata ${goQuote(value)} in header ${goQuote(name)}`
    }
  }
  const responseType = /^application\/grpc\+proto/i.test(contentType)
    ? 'application/grpc+proto'
    : 'application/grpc'
  const rejected = (
    httpStatus: number,
    status: RpcFailure['status'],
    message: string,
  ): RequestHeaders => ({
    fields,
    path,
    method: undefined,
    rejection: { httpStatus, failure: { status, message } },
    http: contentType.includes('application/grpc') ? undefined : request,
    timeoutMs,
    encoding: 'identity',
    responseType,
  })
  if (!isGrpc(contentType)) {
    const text = `invalid gRPC request content-type: ${goQuote(contentType)}`
    return rejected(415, STATUS.INVALID_ARGUMENT, text)
  }
  if (request.method !== 'POST') {
    const method = goQuote(request.method)
    const text = `Received a HEADERS frame with :method ${method} which should be POST`
    return rejected(405, STATUS.INTERNAL, text)
  }
  if (badField !== '') return rejected(400, STATUS.INTERNAL, badField)
  const method = methods.find(path)
  if (typeof method === 'string') return rejected(200, STATUS.UNIMPLEMENTED, method)
  if (encoding !== 'identity' && encoding !== '' && encoding !== 'gzip') {
    const text = `grpc: Decompressor is not installed for grpc-encoding ${goQuote(encoding)}`
    return rejected(200, STATUS.UNIMPLEMENTED, text)
  }
  return {
    fields,
    path,
    method,
    rejection: undefined,
    http: undefined,
    timeoutMs,
    encoding: encoding === 'gzip' ? 'gzip' : 'identity',
    responseType,
  }
}

/** The first value of a metadata key. Binary (`-bin`) values are decoded to latin1. */
export function metadataOf(fields: readonly string[], key: string): string | undefined {
  for (let at = 0; at < fields.length; at += 2) {
    if (fields[at] !== key) continue
    const value = fields[at + 1] ?? ''
    if (!key.endsWith('-bin')) return value
    const [first = ''] = value.split(',')
    return Buffer.from(first, 'base64').toString('latin1')
  }
  return undefined
}

/** `application/grpc`, optionally followed by a message format (`+proto`) or parameters. */
export function isGrpc(contentType: string): boolean {
  const lower = contentType.toLowerCase()
  if (!lower.startsWith('application/grpc')) return false
  const next = lower.charAt('application/grpc'.length)
  if (next === '' || next === ';') return true
  return next === '+' && /^\+proto(;|$)/.test(lower.slice('application/grpc'.length))
}

const isBase64 = (text: string): boolean =>
  /^[A-Za-z0-9+/_-]*={0,2}(,\s*[A-Za-z0-9+/_-]*={0,2})*$/.test(text)
