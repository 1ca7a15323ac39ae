import type { Sender } from '../framing/sender.js'
import { FLAG, FRAME } from '../protocol.js'

/** Payload of grpc-go's bandwidth-delay product (BDP) pings, with which it sizes its windows. */
export const PROBE_PING = Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7)
/** A quarter of the smallest window. grpc-go enlarges its windows at two thirds. */
export const PROBED_BYTES_MIN = 16 * 1024

/**
 * Delays the acknowledgement of grpc-go's BDP pings. That client sends one after each response,
 * unless the last is unacknowledged. With small requests this doubles the reads, writes and wakeups
 * of both sides, only to learn that the window is large enough. So the acknowledgement waits until
 * PROBED_BYTES_MIN were sent since the last one, or for the connection's next tick.
 */
export class BandwidthProbe {
  readonly #sender: Sender
  /** Whether a ping is unacknowledged. Only this class writes it. */
  isPending = false
  #bytesAtAck = 0

  constructor(sender: Sender) {
    this.#sender = sender
  }

  onPing(): void {
    // Every ping must be acknowledged (RFC 9113 6.7), even if the client did not wait for the last.
    if (this.isPending) this.acknowledge()
    this.isPending = true
    this.maybeAcknowledge()
  }

  /** Acknowledges the pending ping if enough was sent, including buffered output. */
  maybeAcknowledge(): void {
    const { pendingBytes, traffic } = this.#sender
    if (traffic.bytesSent + pendingBytes - this.#bytesAtAck >= PROBED_BYTES_MIN) this.acknowledge()
  }

  /** Acknowledges the pending ping. */
  acknowledge(): void {
    const sender = this.#sender
    this.isPending = false
    // Output that is flushed with the acknowledgement counts toward the next ping: it may be a
    // large response.
    this.#bytesAtAck = sender.traffic.bytesSent
    sender.frame(FRAME.PING, FLAG.ACK, 0, PROBE_PING.length).raw(PROBE_PING)
  }
}
