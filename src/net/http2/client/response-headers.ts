import { HpackDecoder } from '../hpack/decoder.js'
import { ERROR, FRAME_HEADER_BYTES, Http2ConnectionError, protocolError } from '../protocol.js'

/** Limits of one response header list. Exceeding them closes the connection. */
const BLOCK_BYTES_MAX = 1 << 20
const FIELD_COUNT_MAX = 1000

/** The headers or trailers of one response. */
interface ResponseBlock {
  readonly id: number
  readonly endsStream: boolean
  readonly fields: readonly string[]
}

/** Assembles and decodes the header blocks that a server sends on one connection. */
export class ResponseBlocks {
  readonly #decoder = new HpackDecoder({
    listBytesMax: BLOCK_BYTES_MAX,
    fieldCountMax: FIELD_COUNT_MAX,
  })
  #open: { readonly id: number; readonly endsStream: boolean } | undefined
  #parts: Uint8Array[] = []
  #bytes = 0

  /** Whether a block has begun and not ended: only its CONTINUATION may follow. */
  get isOpen(): boolean {
    return this.#open !== undefined
  }

  /** Copies the first fragment of a block that continues in CONTINUATION frames. */
  begin(block: Omit<ResponseBlock, 'fields'>, bytes: Uint8Array): void {
    this.#open = block
    this.#parts = [new Uint8Array(bytes)]
    this.#bytes = bytes.length
  }

  /** Adds a fragment. Returns the decoded block after the last one. */
  append(id: number, bytes: Uint8Array, isLast: boolean): ResponseBlock | undefined {
    const open = this.#open
    if (open?.id !== id) {
      throw protocolError('CONTINUATION without a header block')
    }
    this.#parts.push(new Uint8Array(bytes))
    // Empty fragments take memory too.
    this.#bytes += FRAME_HEADER_BYTES + bytes.length
    if (this.#bytes > BLOCK_BYTES_MAX) throw tooLarge()
    if (!isLast) return undefined
    this.#open = undefined
    const block = Buffer.concat(this.#parts)
    this.#parts = []
    return { ...open, fields: this.read(block, 0, block.length) }
  }

  /** Decodes a complete block. */
  read(bytes: Uint8Array, start: number, end: number): readonly string[] {
    const fields = this.#decoder.decode(bytes, start, end)
    if (this.#decoder.isTruncated) throw tooLarge()
    return fields
  }
}

const tooLarge = (): Http2ConnectionError =>
  new Http2ConnectionError(ERROR.ENHANCE_YOUR_CALM, 'a header block is too large')
