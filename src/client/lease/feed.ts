/** A bounded queue that one loop reads. Beyond `unreadMax` values, the oldest are dropped. */
export class Feed<Value> implements AsyncIterable<Value> {
  readonly #unreadMax: number
  readonly #unread: Value[] = []
  #wake: (() => void) | undefined
  #ending: { readonly error: unknown } | undefined

  constructor(unreadMax: number) {
    this.#unreadMax = unreadMax
  }

  push(value: Value): void {
    if (this.#unread.length === this.#unreadMax) this.#unread.shift()
    this.#unread.push(value)
    this.#wake?.()
  }

  /**
   * The reader still receives the queued values. Then its loop exits, or throws `error` if given.
   */
  end(error?: unknown): void {
    this.#ending ??= { error }
    this.#wake?.()
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Value, void, void> {
    for (;;) {
      const value = this.#unread.shift()
      if (value !== undefined) {
        yield value
        continue
      }
      if (this.#ending !== undefined) {
        if (this.#ending.error !== undefined) throw this.#ending.error
        return
      }
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
  }
}
