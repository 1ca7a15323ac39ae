import { FLAG, FRAME } from './protocol.js'
import type { Sender } from './sender.js'

/** Payload of the pings with which grpc-go finds out whether its windows are too small. */
export const PROBE_PING = Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7)
/** A quarter of the smallest window. grpc-go widens its windows at two thirds. */
export const PROBED_BYTES_MIN = 16 * 1024

/**
 * Answers grpc-go's probes when they can show something. That client sends one behind each
 * response, unless the last is unanswered. With small requests this doubles the reads, writes and
 * wake-ups of both sides, to learn that the window is wide enough. So the answer waits until
 * PROBED_BYTES_MIN were sent since the last one, or for the connection's next tick.
 */
export class BandwidthProbe {
  readonly #sender: Sender
  /** Whether a probe is unanswered. Written here alone. */
  isWaiting = false
  #bytesAtAnswer = 0

  constructor(sender: Sender) {
    this.#sender = sender
  }

  onPing(): void {
    // Each ping gets its answer (RFC 9113 6.7), also from a client that did not wait for the last.
    if (this.isWaiting) this.answer()
    this.isWaiting = true
    this.maybeAnswer()
  }

  /** Answers the probe that waits if enough was sent, what is about to leave included. */
  maybeAnswer(): void {
    const { pendingBytes, traffic } = this.#sender
    if (traffic.bytesSent + pendingBytes - this.#bytesAtAnswer >= PROBED_BYTES_MIN) this.answer()
  }

  /** Answers the probe that waits. */
  answer(): void {
    const sender = this.#sender
    this.isWaiting = false
    // What leaves together with the answer counts for the next probe: it may be a large response.
    this.#bytesAtAnswer = sender.traffic.bytesSent
    sender.frame(FRAME.PING, FLAG.ACK, 0, PROBE_PING.length).raw(PROBE_PING)
  }
}
