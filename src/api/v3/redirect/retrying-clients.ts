import { CLIENT_USER_AGENT } from '../../../base/redirect-headers.js'
import type { ServerCall } from '../../../net/grpc/server-call.js'

/** A client library that retries a refused call. The gRPC libraries do so once per call. */
type RetryingClient = 'own' | 'go' | 'java' | 'node-js'

const GRPC_LIBRARY = /(?:^| )grpc-(go|java|node-js)(?:-\w+)?\/1\.(\d+)\./
/** The oldest minor version of each library that is known to retry by default. */
const MINOR_VERSIONS_MIN = { go: 23, java: 41, 'node-js': 9 } as const

const PROXY_HEADER = /^(?:via|forwarded|x-real-ip|(?:x-forwarded|x-envoy|l5d)-.*)$/

/**
 * An HTTP/2 proxy passes on its client's user agent, but may turn a refusal into an error. nginx
 * adds no header of its own. It sends `te` first, which none of the libraries does.
 */
const isProxied = (fields: readonly string[]): boolean =>
  fields[0] === 'te' || fields.some((name, at) => at % 2 === 0 && PROXY_HEADER.test(name))

/** The library that made the call; undefined unless it is known to retry after REFUSED_STREAM. */
export function retryingClientOf(call: ServerCall): RetryingClient | undefined {
  const fields = call.headerFields
  if (fields === undefined || isProxied(fields)) return undefined
  const agent = call.metadata('user-agent') ?? ''
  if (agent === CLIENT_USER_AGENT) return 'own'
  const match = GRPC_LIBRARY.exec(agent)
  if (match === null) return undefined
  const library = match[1] as keyof typeof MINOR_VERSIONS_MIN
  return Number(match[2]) >= MINOR_VERSIONS_MIN[library] ? library : undefined
}
