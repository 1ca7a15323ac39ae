import { ClientTurns, NO_CLIENT } from '../../base/client-turns.js'
import { setTimeout } from '../../platform/timers.js'

/** Pieces run until they have taken so long together; each takes less than two milliseconds. */
const TURN_MS = 1
/** A client with so many answers waiting floods the member. */
export const FLOOD_ANSWERS_MIN = 128
/** Other clients count as active for so long after a request of theirs, ms. */
export const OTHERS_ACTIVE_MS = 1000
/** After each turn a flood waits so many times as long as it took. */
const REST_FACTOR = 3

type Piece = () => void

/** Where the work on one answer waits for its turns. */
export interface PieceTurns {
  /** Runs a piece in a later turn of the event loop. */
  add(piece: Piece): void
  /** Runs it at once when it may, else in its turn. */
  run(piece: Piece): void
}

const ONE = (): number => 1

/**
 * Work on large answers, a little in each turn of the event loop. However many clients read much,
 * everything else is served in between, and a client with one answer waits for one piece of each
 * other client. While others are active a flood gets a quarter of the time: a thread that is never
 * idle keeps small requests waiting for a processor too.
 */
export class AnswerTurns implements PieceTurns {
  /** At most one for each answer that is read, and one for each client in `#unbegun`. */
  readonly #waiting = new ClientTurns<Piece>()
  /** First pieces by client, oldest first; no list is empty. */
  readonly #unbegun = new Map<string, Piece[]>()
  readonly #nowMs: () => number
  /** `#run` will come. */
  #isScheduled = false
  /** When the pieces of this turn of the event loop began. */
  #sinceMs = 0
  #othersMs = Number.NEGATIVE_INFINITY
  /** The client whose flood is all that waits. Written here alone. */
  flooder: string | undefined = undefined

  constructor(nowMs = () => performance.now()) {
    this.#nowMs = nowMs
  }

  add(piece: Piece, client = NO_CLIENT): void {
    this.#waiting.add(client, piece)
    this.#schedule()
  }

  run(piece: Piece, client = NO_CLIENT): void {
    if (this.isFree) piece()
    else this.add(piece, client)
  }

  /**
   * Adds the first piece of an answer. Of one client, the answers that have begun get a piece each
   * before the next one begins: a thousand that begin together would all be in memory.
   */
  begin(piece: Piece, client: string): void {
    const known = this.#unbegun.get(client)
    if (known !== undefined) {
      known.push(piece)
      return
    }
    const pieces = [piece]
    const beginNext = (): void => {
      const first = pieces.shift()
      if (pieces.length > 0) this.add(beginNext, client)
      else this.#unbegun.delete(client)
      first?.()
    }
    this.#unbegun.set(client, pieces)
    this.add(beginNext, client)
  }

  /** A client makes a request while there is a `flooder`. */
  onRequest(client: string): void {
    if (client !== this.flooder) this.#othersMs = this.#nowMs()
  }

  /** The turns of one client. */
  of(client: string): PieceTurns {
    return { add: (piece) => this.add(piece, client), run: (piece) => this.run(piece, client) }
  }

  /** Whether a piece may run at once: nothing waits, and this turn of the event loop has time. */
  get isFree(): boolean {
    if (this.#waiting.count > 0) return false
    if (this.#isScheduled) return this.#nowMs() - this.#sinceMs < TURN_MS
    this.#schedule()
    return true
  }

  #schedule(next = this.#run): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#sinceMs = this.#nowMs()
    setImmediate(next)
  }

  #findFlooder(): string | undefined {
    const client = this.#waiting.onlyClient
    if (client === undefined) return undefined
    const count = this.#waiting.count + (this.#unbegun.get(client)?.length ?? 0)
    return count >= FLOOD_ANSWERS_MIN ? client : undefined
  }

  readonly #run = (): void => {
    this.#isScheduled = false
    this.flooder = this.#findFlooder()
    if (this.#waiting.count === 0) return
    const isShared = this.flooder !== undefined && this.#nowMs() - this.#othersMs < OTHERS_ACTIVE_MS
    // Before a piece that may throw.
    this.#schedule(isShared ? this.#rest : this.#run)
    do for (const piece of this.#waiting.take(ONE, 0)) piece()
    while (this.#waiting.count > 0 && this.#nowMs() - this.#sinceMs < TURN_MS)
  }

  readonly #rest = (): void =>
    void setTimeout(this.#run, REST_FACTOR * (this.#nowMs() - this.#sinceMs))
}
