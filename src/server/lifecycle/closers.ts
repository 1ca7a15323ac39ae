import { failureText } from '../../base/failure-text.js'
import type { Log } from '../../ports/log.js'

/** `isDamaged` means that the member has found damage, and can complete no request. */
type Close = (isDamaged: boolean) => void | Promise<void>

/**
 * The resources that startup has opened so far. They are closed in reverse order at shutdown, or
 * when a later startup phase fails.
 */
export class Closers {
  readonly #log: Pick<Log, 'warn'>
  readonly #open: { readonly name: string; readonly close: Close }[] = []
  #closing: Promise<void> | undefined
  #isDamaged = false

  constructor(log: Pick<Log, 'warn'>) {
    this.#log = log
  }

  /** `name` appears in log messages. A resource added after `close` is closed right away. */
  add(name: string, close: Close): void {
    if (this.#closing === undefined) this.#open.push({ name, close })
    else this.#closing = this.#closing.then(() => this.#close(name, close))
  }

  /** Resolves when everything is closed. A failure is logged and does not stop the rest. */
  async close(isDamaged = false): Promise<void> {
    this.#isDamaged ||= isDamaged
    this.#closing ??= this.#closeAll()
    await this.#closing
  }

  async #closeAll(): Promise<void> {
    for (let last = this.#open.pop(); last !== undefined; last = this.#open.pop())
      await this.#close(last.name, last.close)
  }

  async #close(name: string, close: Close): Promise<void> {
    try {
      await close(this.#isDamaged)
    } catch (error) {
      this.#log.warn('failed to close a part of the server', {
        part: name,
        error: failureText(error),
      })
    }
  }
}
