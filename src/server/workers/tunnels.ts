import type { Duplex } from 'node:stream'
import type { FrameHeader } from './frame-header.js'
import { TO_MAIN, TUNNEL } from './frame-kinds.js'
import type { FrameLink } from './frame-link.js'
import { TunnelEnd, type TunnelInfo } from './tunnel-end.js'

const utf8 = new TextEncoder()

/** The tunnels between one worker thread and the main thread. Each side has an instance. */
export class Tunnels {
  readonly #link: FrameLink
  readonly #onTunnel: ((end: TunnelEnd, info: TunnelInfo) => void) | undefined
  readonly #ends: (TunnelEnd | undefined)[] = []
  readonly #free: number[] = []

  /** `onTunnel` receives the tunnels that the other side opens. */
  constructor(link: FrameLink, onTunnel?: (end: TunnelEnd, info: TunnelInfo) => void) {
    this.#link = link
    this.#onTunnel = onTunnel
  }

  /** Whether data has arrived through a tunnel that its reader has not taken yet. */
  get hasUnreadData(): boolean {
    return this.#ends.some((end) => end?.destroyed === false && end.readableLength > 0)
  }

  /** Pipes a client's connection through a new tunnel. */
  open(client: Duplex & { destroySoon?(): void }, info: TunnelInfo): void {
    const id = this.#free.pop() ?? this.#ends.length
    this.#link.send(TO_MAIN.TUNNEL, id, utf8.encode(JSON.stringify(info)))
    const end = this.#createEnd(id, info, true)
    client.on('error', () => client.destroy())
    client.once('close', () => end.destroy())
    end.once('close', () => {
      if (client.destroySoon === undefined) client.destroy()
      else client.destroySoon()
    })
    client.pipe(end)
    end.pipe(client)
  }

  /** Handles a tunnel frame. Returns false for any other kind. */
  onFrame(header: FrameHeader, bytes: Uint8Array, start: number, end: number): boolean {
    const { id } = header
    switch (header.kind) {
      case TUNNEL.DATA:
        this.#ends[id]?.onData(bytes.subarray(start, end))
        return true
      case TUNNEL.END:
        this.#ends[id]?.onPeerEnd()
        return true
      case TUNNEL.CLOSE:
        this.#ends[id]?.onPeerGone()
        return true
      case TUNNEL.CREDIT:
        this.#ends[id]?.onCredit(header.number)
        return true
      case TO_MAIN.TUNNEL: {
        if (this.#onTunnel === undefined) return false
        const json = Buffer.from(bytes.subarray(start, end)).toString()
        const parsed = JSON.parse(json) as TunnelInfo
        this.#onTunnel(this.#createEnd(id, parsed, false), parsed)
        return true
      }
      default:
        return false
    }
  }

  /** The other thread has exited. */
  destroyAll(): void {
    for (const end of this.#ends.slice()) end?.onPeerGone()
  }

  #createEnd(id: number, info: TunnelInfo, isClient: boolean): TunnelEnd {
    const onGone = (): void => {
      this.#ends[id] = undefined
      if (isClient) this.#free.push(id)
    }
    const end = new TunnelEnd({ link: this.#link, id, info, isClient, onGone })
    end.on('error', () => end.destroy())
    this.#ends[id] = end
    return end
  }
}
