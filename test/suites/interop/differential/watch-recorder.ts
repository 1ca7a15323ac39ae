/** Records a watch stream independently of how the server groups events into responses. */
import type { ClientDuplexStream } from '@grpc/grpc-js'
import { until } from '../support/until.js'

interface Response {
  readonly header: { readonly revision?: string }
  readonly watch_id?: string
  readonly created?: boolean
  readonly canceled?: boolean
  readonly compact_revision?: string
  readonly events?: readonly object[]
}

export class WatchRecorder {
  readonly #stream: ClientDuplexStream<object, Response>
  /** Events and other responses, by watch ID. */
  #received: Record<string, object[]> = {}
  readonly #compacted = new Set<string>()
  #createdCount = 0
  #progressRevision = 0
  #error: Error | undefined

  constructor(stream: ClientDuplexStream<object, Response>) {
    this.#stream = stream
    stream.on('data', (response) => this.#record(response))
    stream.on('error', (error) => {
      this.#error = error
    })
  }

  async create(request: object): Promise<void> {
    const count = this.#createdCount
    this.#stream.write({ create_request: request })
    await this.#until('a response to the watch', () => this.#createdCount > count)
  }

  cancel(id: number | string): void {
    this.#stream.write({ cancel_request: { watch_id: id } })
  }

  close(): void {
    this.#stream.cancel()
  }

  /** Waits until every watch has reached `revision`, and returns what arrived since the last call. */
  async drain(revision: number): Promise<object> {
    // etcd sends cancellations and progress through two queues, so a watch that it rejects marks the end of the first.
    await this.create({ key: Buffer.from('b'), range_end: Buffer.from('a') })
    this.#progressRevision = 0
    await this.#until(`progress at revision ${revision}`, () => {
      if (this.#progressRevision >= revision) return true
      // A server ignores the request while a watch is catching up.
      this.#stream.write({ progress_request: {} })
      return false
    })
    await this.create({ key: Buffer.from('b'), range_end: Buffer.from('a') })
    const received = this.#received
    this.#received = {}
    return received
  }

  async #until(what: string, isDone: () => boolean): Promise<void> {
    await until(what, () => this.#error !== undefined || isDone())
    if (this.#error !== undefined) throw this.#error
  }

  #record({ header, events = [], watch_id: id = '0', ...rest }: Response): void {
    if (rest.created) this.#createdCount++
    else if (id === '-1') {
      this.#progressRevision = Number(header.revision)
      return
    } else if (this.#compacted.has(id)) return
    if (rest.compact_revision !== undefined) {
      // Until its client cancels a compacted watch, etcd does not report progress.
      this.#compacted.add(id)
      this.cancel(id)
    }
    if (rest.created) this.#compacted.delete(id)
    this.#received[id] ??= []
    this.#received[id].push(...(events.length > 0 ? events : [{ ...rest, header }]))
  }
}
