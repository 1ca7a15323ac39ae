import type { MemoryAccount } from '../../../base/scheduling/memory-account.js'
import type { RequestFields } from '../request-fields.js'
import type { Http2Stream, StreamConsumer } from '../stream.js'

/** The protocol that a server runs on HTTP/2. `Parsed` is its form of a request's headers. */
export interface Http2Application<Parsed> {
  /** Is charged for header blocks that have not arrived completely. Default: none. */
  readonly requests?: MemoryAccount
  /** The client has acknowledged settings. The first time, it has seen the server's preface. */
  onSettingsAcknowledged?(): void
  /** The client has sent a ping. */
  onPing?(): void
  /** Parses request headers. The result is cached and reused for identical header blocks. */
  parseHeaders(request: RequestFields): Parsed
  /**
   * Returns the complete response, as a header block, to a request whose headers exceed a limit.
   * `fields` are those that were decoded, including the content type; `reason` names the limit.
   * With undefined, the engine responds with 431.
   */
  rejectOversizedHeaders(fields: readonly string[], reason: string): Uint8Array | undefined
  /**
   * Starts a request and returns the consumer of its body. `endsNow` means that there is no body.
   */
  onRequest(stream: Http2Stream, headers: Parsed, endsNow: boolean): StreamConsumer
}
