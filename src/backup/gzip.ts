import { pipeline, Readable, type Transform } from 'node:stream'
import { constants, createGunzip, createGzip } from 'node:zlib'

/** Size of an output chunk, bytes. Each chunk costs one callback on the main thread. */
const CHUNK_BYTES = 256 * 1024

/** zlib runs in the thread pool. An error of `input` ends the output with the same error. */
function through(input: AsyncIterable<Uint8Array>, zlib: Transform): AsyncIterable<Buffer> {
  return pipeline(Readable.from(input, { objectMode: false }), zlib, () => undefined)
}

/** Compresses at the fastest level, because the member shares its CPU with the backup. */
export const gzipped = (input: AsyncIterable<Uint8Array>): AsyncIterable<Buffer> =>
  through(input, createGzip({ level: constants.Z_BEST_SPEED, chunkSize: CHUNK_BYTES }))

/** Decompresses. Throws an error with a `Z_` code if the input is corrupt or truncated. */
export const gunzipped = (input: AsyncIterable<Uint8Array>): AsyncIterable<Buffer> =>
  through(input, createGunzip({ chunkSize: CHUNK_BYTES }))
