/** A watch of all keys at one member, which resumes after every interruption. */
import { revision as toRevision } from '../../../../src/base/ids.js'
import { METHODS } from '../../../../src/client/methods.js'
import { WatchCreateRequest, type WatchResponse } from '../../../../src/wire/rpc.js'
import type { History } from '../checks/history.js'
import type { Row } from '../checks/model.js'
import { type RecordingClient, rangeOf, rowOf } from './recording-client.js'
import { PREFIX } from './requests.js'

const RESUME_AFTER_MS = 100

/** Reports its events to the history, and any revision that is skipped, repeated or split. */
export class Watcher {
  /** The revision that must come next. */
  next: number
  readonly client: RecordingClient
  readonly #history: History
  #cancel: () => void = () => undefined
  #timer: NodeJS.Timeout | undefined
  #isClosed = false
  /** The last thing that happened to the current stream. */
  #state = ''

  constructor(client: RecordingClient, history: History, startRevision: number) {
    this.client = client
    this.#history = history
    this.next = startRevision
    this.#open()
  }

  close(): void {
    this.#isClosed = true
    clearTimeout(this.#timer)
    this.#cancel()
  }

  toString(): string {
    const { member, connection } = this.client
    return `the watcher at ${member} waits for revision ${this.next}: ${this.#state}, ${connection}`
  }

  #open(): void {
    this.#state = `requested from ${this.next}`
    const name = `the watch from revision ${this.next} at ${this.client.member}`
    const createRequest = WatchCreateRequest.create({
      ...rangeOf(PREFIX),
      startRevision: toRevision(this.next),
    })
    this.#cancel = this.client.connection.stream(
      METHODS.watch,
      { createRequest },
      {
        onResponse: (response) => this.#onResponse(name, response),
        onEnd: () => {
          if (!this.#isClosed) this.#timer = setTimeout(() => this.#open(), RESUME_AFTER_MS)
        },
      },
    )
  }

  #onResponse(name: string, { events, canceled, compactRevision }: WatchResponse): void {
    const history = this.#history
    this.#state = `${name} ${canceled ? 'was cancelled' : `got ${events.length} events`}`
    const revisions: Row[][] = []
    for (const row of events.flatMap(({ kv }) => (kv === undefined ? [] : rowOf(kv)))) {
      const last = revisions.at(-1)
      if (last?.[0]?.modRevision === row.modRevision) last.push(row)
      else revisions.push([row])
    }
    for (const rows of revisions) {
      const revision = rows[0]?.modRevision ?? 0
      if (revision !== this.next) history.report(`${name} got ${revision} instead of ${this.next}`)
      history.observe(name, revision, rows)
      this.next = revision + 1
    }
    if (compactRevision > 0) {
      if (compactRevision <= this.next || compactRevision > history.compactionRequested) {
        history.report(`${name} expected ${this.next}, but was compacted at ${compactRevision}`)
      }
      this.next = compactRevision
    }
    // Not from within the stream's own callback.
    if (canceled) setImmediate(this.#cancel)
  }
}
