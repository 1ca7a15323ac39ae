import type { ChunkWriter } from '../../net/http1/response/reply.js'

/** Characters per write. The socket of a client that does not read holds about this many. */
export const CHUNK_LENGTH = 64 * 1024

const isHighSurrogate = (code: number): boolean => (code & 0xfc00) === 0xd800

/** Writes chunks of the text until the writer needs to drain. Returns the remainder. */
export function writePaced(writer: ChunkWriter, text: string): string {
  let rest = text
  while (rest !== '' && !writer.needsDrain) {
    const length = CHUNK_LENGTH + (isHighSurrogate(rest.charCodeAt(CHUNK_LENGTH - 1)) ? 1 : 0)
    writer.write(rest.slice(0, length))
    rest = rest.slice(length)
  }
  return rest
}
