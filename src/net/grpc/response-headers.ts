import type { RpcFailure } from '../../ports/rpc.js'
import { Writer } from '../../wire/writer.js'
import { writeField } from '../http2/hpack/encoder.js'
import { percentEncode } from './status.js'

const CONTENT_TYPE = 'application/grpc'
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

/** Headers of an uncompressed response. */
export const RESPONSE_HEADERS = block(':status', '200', 'content-type', CONTENT_TYPE)
/** Headers of a response whose messages are compressed with gzip. */
export const GZIP_RESPONSE_HEADERS = block(
  ':status',
  '200',
  'content-type',
  CONTENT_TYPE,
  'grpc-encoding',
  'gzip',
)
/** Trailers of a successful call. */
export const OK_TRAILERS = block('grpc-status', '0')
/** The Trailers-Only response of a successful call without response messages. */
export const OK_TRAILERS_ONLY = block(
  ':status',
  '200',
  'content-type',
  CONTENT_TYPE,
  'grpc-status',
  '0',
)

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
  if (failure.message === '' || charsMax <= 0) return fields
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
): Uint8Array {
  return block(
    ':status',
    String(httpStatus),
    'content-type',
    CONTENT_TYPE,
    ...failureFields(failure, listBytesMax),
  )
}
