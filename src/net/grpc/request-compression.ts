import { constants, gunzipSync } from 'node:zlib'
import { failureText } from '../../base/failure-text.js'
import type { RpcFailure } from '../../ports/rpc.js'
import type { MessageEncoding } from './request-headers.js'
import { STATUS } from './status.js'

/** Decompresses a request message whose compression flag is not 0, or returns grpc-go's failure. */
export function decompressRequest(
  flag: number,
  encoding: MessageEncoding,
  bytes: Uint8Array,
  bytesMax: number,
): Uint8Array | RpcFailure {
  if (flag !== 1) return internal(`grpc: received unexpected payload format ${flag}`)
  if (encoding !== 'gzip') {
    return internal('grpc: compressed flag set with identity or empty encoding')
  }
  try {
    return gunzipSync(bytes, { maxOutputLength: bytesMax, finishFlush: constants.Z_FINISH })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') {
      const message = `grpc: received message after decompression larger than max ${bytesMax}`
      return { status: STATUS.RESOURCE_EXHAUSTED, message }
    }
    return internal(`grpc: failed to decompress the received message: ${failureText(error)}`)
  }
}

const internal = (message: string): RpcFailure => ({ status: STATUS.INTERNAL, message })
