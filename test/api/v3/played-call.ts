/** A fake server call that records a handler's responses and final status. */
import { type Part, unpooled } from '../../../src/base/bytes/buffer-pool.js'
import type { Codec } from '../../../src/wire/codec.js'

export class PlayedCall<Response> {
  readonly responses: Response[] = []
  /** '' while the call is open; 'ended', or the failure as `status message`. */
  ending = ''
  isCancelled = false
  readonly queuedBytes = 0
  readonly deadlineMs = Number.POSITIVE_INFINITY
  readonly remoteAddress = '127.0.0.1:1'
  readonly peerCertificate = undefined
  readonly #codec: Codec<Response, unknown>
  readonly #metadata: Readonly<Record<string, string>>
  #onCancel: (() => void) | undefined

  constructor(codec: Codec<Response, unknown>, metadata: Readonly<Record<string, string>> = {}) {
    this.#codec = codec
    this.#metadata = metadata
  }

  metadata(key: string): string | undefined {
    return this.#metadata[key]
  }
  onCancel(listener: () => void): void {
    this.#onCancel = listener
  }
  onDrain(): void {}
  cancel(): void {
    this.isCancelled = true
    this.#onCancel?.()
  }
  reply(response: unknown): void {
    this.send(response)
    this.ending = 'ended'
  }
  send(response: unknown): boolean {
    const codec = this.#codec as unknown as Codec<unknown, unknown>
    // A handler that only forwards messages passes them as bytes.
    return this.sendEncoded([response instanceof Uint8Array ? response : codec.encode(response)])
  }
  sendEncoded(parts: readonly Part[]): boolean {
    const message = Buffer.concat(parts.map(unpooled))
    if (this.ending === '') this.responses.push(this.#codec.decode(message))
    return true
  }
  end(): void {
    this.ending = 'ended'
  }
  fail({ status, message }: Readonly<{ status: number; message: string }>): void {
    this.ending = `${status} ${message}`
  }
}
