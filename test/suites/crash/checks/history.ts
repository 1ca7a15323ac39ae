/**
 * Records what clients and watchers saw, and checks it against the model.
 *
 * The watch events give the order of all writes, including those without a response. A history is
 * linearizable if each response is the model's at its revision, and the revisions respect real time.
 */
import { describeRows, isPrefix, Model, type Request, type Row } from './model.js'

export interface Operation {
  readonly member: string
  readonly request: Request
  readonly calledMs: number
  /** The highest revision in any response before the call. */
  readonly acknowledgedBefore: number
  returnedMs?: number
  outcome?: { readonly revision: number; readonly response: string }
  error?: string
  /** The revision that the request created, according to the watch events. */
  appliedAt?: number
  /** A write that must not be applied after this one. */
  predecessor?: Operation
}

/** A guarantee of the API does not hold. */
export class Violation extends Error {}

/** A write without a response is expected to be applied within this many checks, or never. */
const RETAINED_CHECKS = 20
const SHOWN_CHARACTERS = 400

const shorten = (text: string): string => text.slice(0, SHOWN_CHARACTERS)
const describe = ({ member, request, error }: Operation): string =>
  `${shorten(JSON.stringify(request))} at ${member}${error === undefined ? '' : ` (${error})`}`

/** Both strings, from shortly before their first difference. */
function difference(actual: string, expected: string): string {
  let at = 0
  while (at < actual.length && actual[at] === expected[at]) at += 1
  const from = Math.max(0, at - 60)
  return `got "${shorten(actual.slice(from))}", expected "${shorten(expected.slice(from))}"`
}

function firstValue(request: Request): string | undefined {
  if (request.kind === 'put') return request.value
  return request.kind === 'txn' ? request.puts[0]?.value : undefined
}

export class History {
  /** The highest revision in any response. */
  acknowledged = 1
  /** The events of all revisions up to this one are known. */
  watched = 1
  /** The highest revision in a compaction request, whatever its outcome. */
  compactionRequested = 0
  /** The model knows the store from this revision on. */
  oldest = 1
  readonly #model = new Model()
  readonly #events = new Map<number, readonly Row[]>()
  /** The operations since the last check. */
  #operations: Operation[] = []
  /** The writes without a response, for each of the last checks. */
  readonly #unresolved: Operation[][] = []
  readonly #violations: string[] = []

  begin(member: string, request: Request): Operation {
    const calledMs = performance.now()
    const operation = { member, request, calledMs, acknowledgedBefore: this.acknowledged }
    this.#operations.push(operation)
    return operation
  }

  succeed(operation: Operation, outcome: NonNullable<Operation['outcome']>): void {
    operation.returnedMs = performance.now()
    operation.outcome = outcome
    this.acknowledged = Math.max(this.acknowledged, outcome.revision)
  }

  fail(operation: Operation, error: string): void {
    operation.error = error
    const { request } = operation
    if (request.kind !== 'read' || request.revision === undefined) return
    const isWrong = error.includes('has been compacted')
      ? request.revision >= this.compactionRequested
      : error.includes('future revision') &&
        request.serializable !== true &&
        request.revision <= operation.acknowledgedBefore
    if (isWrong) this.report(`a revision that exists cannot be read: ${describe(operation)}`)
  }

  /** Records the events that a watcher of all keys received for one revision. */
  observe(watcher: string, revision: number, rows: readonly Row[]): void {
    if (revision < this.oldest) return
    const known = this.#events.get(revision)
    if (known === undefined) this.#events.set(revision, rows)
    else if (describeRows(known) !== describeRows(rows)) {
      const detail = difference(describeRows(rows), describeRows(known))
      this.report(`watchers disagree on revision ${revision}: ${watcher} ${detail}`)
    }
    while (this.#events.has(this.watched + 1)) this.watched += 1
  }

  /** Makes the next check fail. */
  report(violation: string): void {
    this.#violations.push(violation)
  }

  throwIfViolated(): void {
    if (this.#violations.length > 0) throw new Violation(this.#violations.slice(0, 5).join('\n'))
  }

  /**
   * Checks everything since the last check, and returns the number of responses. No call may be in
   * flight, and `watched` must have reached `acknowledged`. Throws a `Violation`.
   */
  check(): number {
    this.throwIfViolated()
    this.#replay()
    const answered = this.#operations.filter(({ outcome }) => outcome !== undefined)
    for (const operation of answered) this.#checkResponse(operation)
    this.#unresolved.push(
      this.#operations.filter(({ request, outcome }) => request.kind !== 'read' && !outcome),
    )
    if (this.#unresolved.length > RETAINED_CHECKS) this.#unresolved.shift()
    this.#operations = []
    return answered.length
  }

  /** Releases what is known about revisions below `revision`. Call it directly after a check. */
  forgetBefore(revision: number): void {
    for (; this.oldest < revision; this.oldest += 1) this.#events.delete(this.oldest)
    this.#model.compact(this.oldest)
  }

  /** The unchecked operations and the known events, as JSON lines. */
  *lines(): Generator<string> {
    for (const operation of [...this.#unresolved.flat(), ...this.#operations]) {
      yield JSON.stringify(operation)
    }
    for (const [revision, rows] of this.#events) {
      yield JSON.stringify({ revision, events: describeRows(rows) })
    }
  }

  /** Explains each new revision by one request, and applies that request to the model. */
  #replay(): void {
    const candidates = [...this.#unresolved.flat(), ...this.#operations]
    const byValue = new Map(candidates.map((one) => [firstValue(one.request), one]))
    const deletions = candidates.filter(({ request }) => request.kind === 'delete')
    for (let revision = this.#model.revision + 1; revision <= this.watched; revision += 1) {
      const rows = this.#events.get(revision) ?? []
      const events = describeRows(rows)
      const operation =
        rows[0]?.version === 0
          ? this.#findDeletion(deletions, revision, events)
          : byValue.get(rows[0]?.value ?? '')
      if (operation === undefined) {
        throw new Violation(`no request explains revision ${revision}: ${shorten(events)}`)
      }
      if (operation.appliedAt !== undefined) {
        const revisions = `${operation.appliedAt} and ${revision}`
        throw new Violation(`applied twice, at revisions ${revisions}: ${describe(operation)}`)
      }
      if (revision <= operation.acknowledgedBefore) {
        throw new Violation(`revision ${revision} is older than its call: ${describe(operation)}`)
      }
      const { changes } = this.#model.evaluate(operation.request, revision - 1)
      if (describeRows(changes) !== events) {
        const detail = difference(events, describeRows(changes))
        throw new Violation(`wrong events at revision ${revision}: ${detail}`)
      }
      operation.appliedAt = revision
      this.#model.append(changes)
    }
  }

  /**
   * A deletion has no value that names it. Of those without a response, take the narrowest and then
   * the oldest: ranges are nested, so a wider one can still explain whatever this one could.
   */
  #findDeletion(
    deletions: readonly Operation[],
    revision: number,
    events: string,
  ): Operation | undefined {
    const fitting = deletions.filter(
      ({ request, outcome, appliedAt, acknowledgedBefore }) =>
        appliedAt === undefined &&
        acknowledgedBefore < revision &&
        (outcome === undefined ||
          (outcome.revision === revision && !outcome.response.startsWith('count 0:'))) &&
        describeRows(this.#model.evaluate(request, revision - 1).changes) === events,
    )
    return (
      fitting.find(({ outcome }) => outcome !== undefined) ??
      fitting.find(({ request }) => request.kind === 'delete' && !isPrefix(request.key)) ??
      fitting[0]
    )
  }

  #checkResponse(operation: Operation): void {
    const { request, outcome, appliedAt, acknowledgedBefore, predecessor } = operation
    if (outcome === undefined) return
    const { revision, response } = outcome
    const violation = (what: string): Violation => new Violation(`${what}: ${describe(operation)}`)
    if (request.kind === 'read' && request.serializable === true) {
      if ((request.revision ?? revision) < this.oldest) return
    } else if (revision < acknowledgedBefore) {
      throw violation(`stale response at revision ${revision}, after one at ${acknowledgedBefore}`)
    }
    if (appliedAt !== undefined && appliedAt !== revision) {
      throw violation(`acknowledged at revision ${revision}, but applied at ${appliedAt}`)
    }
    const expected = this.#model.evaluate(request, revision - (appliedAt === undefined ? 0 : 1))
    if (appliedAt === undefined && expected.changes.length > 0) {
      throw violation(`acknowledged at revision ${revision}, but never applied`)
    }
    if (response !== expected.response) {
      const detail = difference(response, expected.response)
      throw violation(`wrong response at revision ${revision}: ${detail}`)
    }
    if ((predecessor?.appliedAt ?? 0) > revision) {
      throw violation('overwritten by a write that the same connection had cancelled before')
    }
  }
}
