/** The routes that an API can put on the fast path. Node's HTTP server serves all others. */

import type { FormBody } from '../request/form-body.js'
import type { Target } from '../request/go-path.js'
import type { Reply } from '../response/reply.js'
import type { HeaderList } from '../response/send.js'

/** A complete GET, HEAD, PUT, POST or DELETE request. */
export interface FormRequest {
  readonly method: string
  readonly target: Target
  readonly reply: Reply
  /** Headers that the access rules add to the response. */
  readonly baseHeaders: HeaderList
  /** `undefined` if the method or the Content-Type has no form. */
  readonly form: FormBody | undefined
}

/** Serves a path and everything below it, with parameters in the query or in a form body. */
export interface PrefixRoute {
  /** Without a trailing slash. */
  readonly prefix: string
  respond(request: FormRequest): void
}

/** Serves POST requests to fixed paths. They must finish soon even if the client disconnects. */
export interface PostRoutes {
  readonly paths: readonly string[]
  /** Whether `respond` can serve this body. Otherwise the request goes to Node's server. */
  accepts(path: string, body: string): boolean
  /** `body` is decoded as latin1. */
  respond(path: string, body: string, reply: Reply, baseHeaders: HeaderList): void
}

/** A complete response. */
export interface TextResponse {
  readonly status: number
  readonly headers: HeaderList
  readonly body: string
}

/** Serves GET requests to fixed paths, given their query. They too must finish soon. */
export type GetRoutes = ReadonlyMap<string, (query: string) => Promise<TextResponse>>
