import type { RpcFailure } from '../../ports/rpc.js'
import { Writer } from '../../wire/writer.js'
import { writeField } from '../http2/hpack/encoder.js'
import { percentEncode } from './status.js'

const writer = new Writer(256)

/**
 * Encodes a flat list of names and values as a header block. Never uses the HPACK dynamic table.
 */
function block(...fields: readonly string[]): Uint8Array {
  writer.reset()
  for (let at = 0; at < fields.length; at += 2) {
    writeField(writer, fields[at] ?? '', fields[at + 1] ?? '')
  }
  return writer.take()
}

/** The content type of a response. As in grpc-go, it repeats the message format of the request. */
export type ContentType = 'application/grpc' | 'application/grpc+proto'

/** grpc-go sends `grpc-message` with every status. */
const OK_FIELDS = ['grpc-status', '0', 'grpc-message', '']

function blocksOf(contentType: ContentType): ResponseBlocks {
  const fields = [':status', '200', 'content-type', contentType]
  return {
    identity: block(...fields),
    gzip: block(...fields, 'grpc-encoding', 'gzip'),
    okTrailersOnly: block(...fields, ...OK_FIELDS),
  }
}

interface ResponseBlocks {
  /** Headers of an uncompressed response. */
  readonly identity: Uint8Array
  /** Headers of a response whose messages are compressed with gzip. */
  readonly gzip: Uint8Array
  /** The Trailers-Only response of a successful call without response messages. */
  readonly okTrailersOnly: Uint8Array
}

/** The header blocks that begin a response, by its content type. */
export const RESPONSE_BLOCKS: Readonly<Record<ContentType, ResponseBlocks>> = {
  'application/grpc': blocksOf('application/grpc'),
  'application/grpc+proto': blocksOf('application/grpc+proto'),
}
/** Trailers of a successful call. */
export const OK_TRAILERS = block(...OK_FIELDS)

/**
 * Status messages are truncated to this length, so that the block fits the common client limit of 8
 * KiB.
 */
const MESSAGE_CHARS_MAX = 4096
/** Header list size of a failure without its message (RFC 9113 6.5.2), rounded up. */
const FAILURE_LIST_BYTES = 200

/** The client did not announce a header list limit. */
const NO_LIST_LIMIT = 0xffff_ffff

/** Truncates the message to fit `listBytesMax`, the client's header list limit. */
function failureFields(failure: RpcFailure, listBytesMax: number): string[] {
  const fields = ['grpc-status', String(failure.status)]
  const charsMax = Math.min(MESSAGE_CHARS_MAX, listBytesMax - FAILURE_LIST_BYTES)
  if (charsMax <= 0) return fields
  // The message can quote megabytes of a request, and its encoding is never shorter.
  const encoded = percentEncode(failure.message.slice(0, charsMax + 1))
  const cut = encoded.length > charsMax
  fields.push('grpc-message', cut ? encoded.slice(0, charsMax).replace(/%.?$/, '') : encoded)
  return fields
}

/** Trailers of a call that failed after its headers were sent. */
export function failureTrailers(failure: RpcFailure, listBytesMax = NO_LIST_LIMIT): Uint8Array {
  return block(...failureFields(failure, listBytesMax))
}

/** The Trailers-Only response of a call that failed before anything was sent. */
export function failureTrailersOnly(
  failure: RpcFailure,
  listBytesMax = NO_LIST_LIMIT,
  httpStatus = 200,
  contentType: ContentType = 'application/grpc',
): Uint8Array {
  return block(
    ':status',
    String(httpStatus),
    'content-type',
    contentType,
    ...failureFields(failure, listBytesMax),
  )
}
