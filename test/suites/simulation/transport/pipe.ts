import type { SimulatedNetwork } from '../world/network.js'
import type { Prng } from '../world/prng.js'
import type { World } from '../world/world.js'
import type { SocketFaults } from './transport-options.js'

/** What all connections of a run share. */
export interface Wire {
  readonly world: World
  readonly links: SimulatedNetwork
  readonly prng: Prng
  readonly faults: SocketFaults
  /** Whether the machine has failed, and does not even respond with a reset. */
  isSilent(place: number): boolean
}

/** A socket as the kernel sees it. */
export interface Endpoint {
  readonly place: number
  readonly isClosed: boolean
  /** Bytes have arrived; null is the end of the input. */
  onSegment(bytes: Uint8Array | null): void
  onWindowOpen(): void
  onReset(): void
}

export interface PipeOptions {
  readonly wire: Wire
  readonly from: Endpoint
  readonly to: Endpoint
  /** Whether the connection carries a peer stream. */
  readonly isStream: boolean
}

interface Segment {
  /** Null is a FIN, and an empty array is a keep-alive probe. */
  bytes: Uint8Array | null
  readonly arrivalUs: number
}

const RETRANSMIT_US_MIN = 200_000
const RETRANSMIT_US_MAX = 1_600_000
/** Retransmissions after which the data of a closed socket is dropped. */
const ORPHAN_RETRIES_MAX = 8
/** Mean delay between the two parts of a split segment. */
const SPLIT_GAP_US = 100

/**
 * One direction of a TCP connection. Bytes arrive in order and once, or the connection fails. While
 * the link is cut they are retransmitted, so they can arrive long after their sender has gone.
 */
export class Pipe {
  readonly #options: PipeOptions
  #segments: Segment[] = []
  /** Bytes that were written and that the receiving process has not read. */
  #unreadBytes = 0
  #isScheduled = false
  #hasEnded = false
  #retries = 0

  constructor(options: PipeOptions) {
    this.#options = options
  }

  get isStream(): boolean {
    return this.#options.isStream
  }

  /** Copies as many bytes as the window has capacity for, and returns their number. */
  write(bytes: Uint8Array): number {
    const { faults, world } = this.#options.wire
    const count = Math.max(0, Math.min(bytes.length, faults.windowBytes - this.#unreadBytes))
    if (count < bytes.length) world.mark('socket-backpressure')
    if (count === 0) return 0
    this.#unreadBytes += count
    this.#send(Buffer.from(bytes.subarray(0, count)))
    return count
  }

  end(): void {
    if (!this.#hasEnded) this.#send(null)
    this.#hasEnded = true
  }

  /** Sends a keep-alive probe, which a closed socket responds to with a reset. */
  probe(): void {
    if (this.#segments.length === 0) this.#send(new Uint8Array(0))
  }

  onRead(count: number): void {
    this.#unreadBytes -= count
    this.#options.from.onWindowOpen()
  }

  /** Drops the bytes that have not arrived. */
  discard(): void {
    this.#segments = []
    this.#hasEnded = true
  }

  /** Resets both ends. The receiver's RST can be lost, which leaves its end half-open. */
  reset(): void {
    const { from, to } = this.#options
    this.discard()
    from.onReset()
    this.#sendReset(from, to)
  }

  #sendReset(from: Endpoint, to: Endpoint): void {
    const { links, world } = this.#options.wire
    world.queue.after(links.transitUs(from.place, to.place), () => {
      if (links.isFlowing(from.place, to.place)) to.onReset()
    })
  }

  #send(bytes: Uint8Array | null): void {
    const { from, to, wire } = this.#options
    const delayUs = wire.links.transitUs(from.place, to.place)
    this.#segments.push({ bytes, arrivalUs: wire.world.nowUs + delayUs })
    if (!this.#isScheduled) this.#schedule(delayUs)
  }

  #schedule(delayUs: number): void {
    this.#isScheduled = true
    this.#options.wire.world.queue.after(delayUs, this.#onArrival)
  }

  readonly #onArrival = (): void => {
    const { from, to, wire } = this.#options
    const { faults, links, prng, world } = wire
    this.#isScheduled = false
    const [first] = this.#segments
    if (first === undefined) return
    const isPassing = links.isFlowing(from.place, to.place) && !wire.isSilent(to.place)
    if (!isPassing || prng.perMille(faults.lossPerMille)) {
      this.#retransmit()
      return
    }
    if (to.isClosed) {
      if (from.isClosed || first.bytes === null) this.discard()
      else {
        this.#sendReset(to, from)
        this.#retransmit()
      }
      return
    }
    this.#retries = 0
    const { requestResetPerMille, streamResetPerMille } = faults
    const isReset = prng.perMille(this.isStream ? streamResetPerMille : requestResetPerMille)
    if (isReset && prng.perMille(500)) {
      world.mark('reset-before-delivery')
      this.reset()
      return
    }
    const bytes = this.#takeArrived(first)
    const next = this.#segments[0]
    if (next !== undefined)
      this.#schedule(Math.max(next.arrivalUs - world.nowUs, prng.skewed(SPLIT_GAP_US)))
    if (isReset) {
      // The sender's end closes first, so the response to these bytes is lost.
      world.mark('reset-after-delivery')
      this.reset()
    }
    if (bytes === null || bytes.length > 0) to.onSegment(bytes)
  }

  #retransmit(): void {
    const { from, wire } = this.#options
    wire.world.mark('retransmitted')
    if (from.isClosed && this.#retries >= ORPHAN_RETRIES_MAX) this.discard()
    else this.#schedule(Math.min(RETRANSMIT_US_MAX, RETRANSMIT_US_MIN * 2 ** this.#retries++))
  }

  /** Joins the segments that have arrived, and may leave the last bytes for the next read. */
  #takeArrived(first: Segment): Uint8Array | null {
    const { faults, prng, world } = this.#options.wire
    const segments = this.#segments
    segments.shift()
    if (first.bytes === null) return null
    const parts = [first.bytes]
    for (let next = segments[0]; next?.bytes && next.arrivalUs <= world.nowUs; next = segments[0]) {
      parts.push(next.bytes)
      segments.shift()
    }
    const bytes = parts.length === 1 ? first.bytes : Buffer.concat(parts)
    if (bytes.length < 2 || !prng.perMille(faults.splitPerMille)) return bytes
    world.mark('segment-split')
    const at = prng.between(1, bytes.length - 1)
    first.bytes = bytes.subarray(at)
    segments.unshift(first)
    return bytes.subarray(0, at)
  }
}
