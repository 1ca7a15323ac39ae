import { memoryRejection } from '../../../base/scheduling/memory-budget.js'
import { EXPANDED_BYTES_MAX, HpackDecoder } from '../hpack/decoder.js'
import type { Http2Limits } from '../limits.js'
import { ERROR, Http2ConnectionError, Http2LimitError, protocolError } from '../protocol.js'
import { parseRequestFields } from '../request-fields.js'
import type { Http2Application } from './application.js'
import { HeaderBlockCache } from './header-block-cache.js'

/** A decoded request header block: the application's parsed form, and what the engine checks. */
interface DecodedHeaders<Parsed> {
  readonly headers: Parsed
  /** Declared bytes of the body; -1 when not declared. */
  readonly contentLength: number
}

/** Request headers that exceed a limit. */
export interface OversizedHeaders {
  /** The fields that were decoded before the limit was reached. */
  readonly fields: readonly string[]
  /** An error message for the client that names the limit. */
  readonly excess: string
}

/** A header block whose CONTINUATION frames are still to come. */
interface OpenBlock {
  readonly id: number
  readonly endsStream: boolean
  /** The stream is to be reset once the block is decoded. */
  readonly isBad: boolean
}

/**
 * The request header blocks of one connection: joins CONTINUATION frames and decodes the blocks. A
 * repeated block is decoded only once while the HPACK table is unchanged.
 */
export class HeaderBlocks<Parsed> {
  readonly #limits: Http2Limits
  readonly #application: Http2Application<Parsed>
  readonly #decoder: HpackDecoder
  readonly #cache = new HeaderBlockCache<DecodedHeaders<Parsed>>()
  /** Whether a block has begun and not ended: only its CONTINUATION may follow. */
  isOpen = false
  #open: OpenBlock | undefined
  #parts: Uint8Array[] = NO_PARTS
  #bytes = 0
  #chargedBytes = 0

  constructor(limits: Http2Limits, application: Http2Application<Parsed>) {
    this.#limits = limits
    this.#application = application
    this.#decoder = new HpackDecoder({
      listBytesMax: limits.headerListBytesMax,
      fieldCountMax: limits.headerCountMax,
    })
  }

  /** Copies the first fragment of a block that continues in CONTINUATION frames. */
  open(block: OpenBlock, bytes: Uint8Array, start: number, end: number): void {
    this.#open = block
    this.isOpen = true
    this.#parts = [Uint8Array.prototype.slice.call(bytes, start, end)]
    this.#bytes = end - start
  }

  /**
   * Copies the next fragment. Throws Http2ConnectionError if none is expected or a limit is
   * exceeded.
   */
  append(id: number, bytes: Uint8Array, start: number, end: number): OpenBlock {
    const open = this.#open
    if (open === undefined || open.id !== id) {
      throw protocolError('CONTINUATION without a header block')
    }
    this.#parts.push(Uint8Array.prototype.slice.call(bytes, start, end))
    this.#bytes += end - start
    this.#check('headerBlockBytesMax', this.#bytes)
    this.#check('continuationFramesMax', this.#parts.length - 1)
    if (this.#application.requests?.tryCharge(this.#bytes - this.#chargedBytes) === false) {
      this.#drop()
      throw new Http2ConnectionError(ERROR.ENHANCE_YOUR_CALM, memoryRejection('requests'))
    }
    this.#chargedBytes = this.#bytes
    return open
  }

  #check(limit: 'headerBlockBytesMax' | 'continuationFramesMax', count: number): void {
    if (count <= this.#limits[limit]) return
    const text = 'a header block is too large'
    throw new Http2LimitError(ERROR.ENHANCE_YOUR_CALM, text, { limit, count })
  }

  /** Returns the complete block and closes it. */
  close(): Uint8Array {
    const block = Buffer.concat(this.#parts)
    this.#drop()
    return block
  }

  #drop(): void {
    this.#open = undefined
    this.isOpen = false
    this.#parts = NO_PARTS
    this.#application.requests?.release(this.#chargedBytes)
    this.#chargedBytes = 0
  }

  /** Decodes request headers, or returns the cached result for the same bytes and HPACK table. */
  decodeHeaders(
    bytes: Uint8Array,
    start: number,
    end: number,
  ): DecodedHeaders<Parsed> | OversizedHeaders | 'malformed' {
    const decoder = this.#decoder
    const { generation } = decoder
    const cached = this.#cache.get(bytes, start, end, generation)
    if (cached !== undefined) return cached
    const flat = decoder.decode(bytes, start, end)
    if (decoder.isTruncated) return { fields: flat, excess: this.#excess() }
    const request = parseRequestFields(flat)
    if (request === undefined) return 'malformed'
    const headers = this.#application.parseHeaders(request)
    const value = { headers, contentLength: request.contentLength }
    if (decoder.generation === generation) {
      this.#cache.put(bytes, start, end, { generation, value })
    }
    return value
  }

  #excess(): string {
    const { headerCountMax, headerListBytesMax } = this.#limits
    const { fieldCount, listBytes } = this.#decoder
    if (fieldCount > headerCountMax) {
      return `request metadata has ${fieldCount} fields, the limit is ${headerCountMax}`
    }
    if (listBytes > headerListBytesMax) {
      return `request metadata has ${listBytes} bytes, the limit is ${headerListBytesMax}`
    }
    return `request metadata repeats more than ${EXPANDED_BYTES_MAX} bytes of earlier fields`
  }

  /** Decodes trailers. Every block must be decoded, to keep the HPACK table in sync. */
  decodeTrailers(bytes: Uint8Array, start: number, end: number): readonly string[] {
    return this.#decoder.decode(bytes, start, end)
  }
}

const NO_PARTS: Uint8Array[] = []
