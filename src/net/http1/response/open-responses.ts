import type { ServerResponse } from 'node:http'
import type { Writable } from 'node:stream'

/** Counts in-flight responses, so that a graceful shutdown can wait for them. */
export class OpenResponses {
  #count = 0
  #isDraining = false
  #onSettled: (() => void) | undefined

  /** Counts a response of Node's server until it is written or its client disconnects. */
  addResponse(response: ServerResponse): void {
    if (this.#isDraining) response.shouldKeepAlive = false
    this.add(response)
  }

  /** Counts a long-lived stream, such as a WebSocket, until it finishes or closes. */
  add(stream: Writable): void {
    this.#count++
    let isOpen = true
    const end = (): void => {
      if (!isOpen) return
      isOpen = false
      this.#count--
      if (this.#count === 0) this.#onSettled?.()
    }
    stream.once('finish', end)
    stream.once('close', end)
  }

  /**
   * Resolves when all responses are written, or after `graceMs`. From now on, each connection
   * closes after its next response.
   */
  async drain(graceMs: number): Promise<void> {
    this.#isDraining = true
    if (this.#count === 0) return
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, graceMs)
      this.#onSettled = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }
}
