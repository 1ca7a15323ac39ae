import type { IncomingHttpHeaders } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { connectionOf } from '../../net/clients/client-connection.js'
import type { MemoryCallOptions } from '../../net/grpc/memory-call.js'
import { parseTimeout } from '../../net/grpc/timeout.js'
import { canonicalName } from '../../net/http1/canonical-header-name.js'
import { etcdAuthorizationOf } from '../../net/http1/request/etcd-authorization.js'
import { HttpCaller } from '../../net/http1/request/http-caller.js'
import type { Requester } from '../../net/http1/response/reply.js'
import { bytesFromBase64 } from './json-base64.js'
import { JsonError } from './json-parser.js'

const METADATA = 'grpc-metadata-'
/** Longest `Grpc-Timeout`: as many digits as always fit into 64 bits, plus the unit. */
const TIMEOUT_LENGTH_MAX = 19

/** Call options of a fast-path request, which has no `Grpc-*` headers. */
export function fastPathOptionsOf({ authorization, socket }: Requester): MemoryCallOptions {
  const metadata = authorization === '' ? NO_METADATA : { authorization }
  return optionsOf(socket, metadata)
}

const optionsOf = (socket: Duplex, metadata: Record<string, string>): MemoryCallOptions => ({
  metadata,
  remoteAddress: addressOf(socket),
  client: new HttpCaller(socket),
  connection: connectionOf(socket),
})

const NO_METADATA = {}

function addressOf(socket: Duplex): string {
  const { remoteAddress = '', remotePort = 0 } = socket as Partial<Socket>
  return `${remoteAddress}:${remotePort}`
}

/**
 * Call options from the request headers. `Authorization` and `Grpc-Metadata-*` become metadata, and
 * `Grpc-Timeout` the timeout. `Etcd-Authorization` replaces `Authorization`. Throws JsonError if a
 * header is malformed.
 */
export function callOptionsOf(
  request: Readonly<{ headers: IncomingHttpHeaders; socket: Duplex }>,
): MemoryCallOptions {
  const { headers, socket } = request
  const metadata: Record<string, string> = {}
  const own = etcdAuthorizationOf(request)
  if (own !== undefined && own !== '') metadata.token = own
  for (const [name, value] of Object.entries(headers)) {
    if (typeof value !== 'string') continue
    if (name === 'authorization') {
      if (own === undefined) metadata[name] = value
    } else if (name.startsWith(METADATA)) {
      metadata[name.slice(METADATA.length)] = name.endsWith('-bin') ? binary(name, value) : value
    }
  }
  const options = optionsOf(socket, metadata)
  const given = headers['grpc-timeout']
  if (typeof given !== 'string' || given === '') return options
  const timeoutMs = parseTimeout(given, TIMEOUT_LENGTH_MAX)
  if (typeof timeoutMs === 'string') throw new JsonError(`invalid grpc-timeout: ${given}`)
  return timeoutMs === 0 ? options : { ...options, timeoutMs }
}

/** The bytes of a binary header as latin1. Its base64 may lack the padding. */
function binary(name: string, value: string): string {
  try {
    return Buffer.from(
      bytesFromBase64(value.padEnd(Math.ceil(value.length / 4) * 4, '=')),
    ).toString('latin1')
  } catch (error) {
    if (!(error instanceof JsonError)) throw error
    throw new JsonError(`invalid binary header ${canonicalName(name)}: ${error.message}`)
  }
}
