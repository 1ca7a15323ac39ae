/** Plans a restore that reverts only what certain revisions changed. */
import type { KeyRange, KeyStore } from './key-store.js'
import { planRestore, type RestorePlan } from './plan.js'
import { historyAt } from './scan.js'

/** The revisions from `first` to `last`, both included. */
export interface RevisionSpan {
  readonly first: number
  readonly last: number
}

/** A put or a deletion. */
export interface KeyEvent {
  readonly key: string
  readonly revision: number
}

export interface UndoRequest {
  readonly range: KeyRange
  /** At least one, in any order. */
  readonly revisions: readonly RevisionSpan[]
  /** Yields all events of the range in a span, in order, and rejects if it cannot. */
  readonly events: (span: RevisionSpan) => AsyncIterable<readonly KeyEvent[]>
}

export interface UndoPlan extends RestorePlan {
  /** The revision that has the old keys. `source` reads it from the cluster's history. */
  readonly sourceRevision: number
  /**
   * The keys that the plan cannot revert, because another revision wrote them after
   * `sourceRevision` but before their first change. Each has the revision of that change, in order.
   */
  readonly deferredKeys?: ReadonlyMap<string, number>
}

/** Sorts spans, and joins those that overlap or are adjacent. A number is a single revision. */
export function spansOf(revisions: readonly (number | RevisionSpan)[]): RevisionSpan[] {
  const given = revisions.map((one) => (typeof one === 'number' ? { first: one, last: one } : one))
  const spans: { first: number; last: number }[] = []
  for (const { first, last } of given.sort((left, right) => left.first - right.first)) {
    const previous = spans.at(-1)
    if (previous === undefined || first > previous.last + 1) spans.push({ first, last })
    else previous.last = Math.max(previous.last, last)
  }
  return spans
}

/**
 * Undefined = the revisions changed no key in the range. A key is kept if any other revision has
 * touched it since the first change, even if that left it as it was. Only the events can show that:
 * a job that was queued again and has finished is as missing as before. The names of the changed
 * keys are kept in memory.
 */
export async function planUndo(
  store: KeyStore,
  { range, revisions, events }: UndoRequest,
  signal?: AbortSignal,
): Promise<UndoPlan | undefined> {
  const modes = { revertsChanged: true, deletesNewer: true }
  const base = await planRestore(store, { range, source: historyAt(store, 1), ...modes }, signal)
  const spans = spansOf(revisions).values()
  let span = spans.next().value
  /** The last of the revisions that changed each key. */
  const changedKeys = new Map<string, number>()
  const touchedKeys = new Set<string>()
  const deferredKeys = new Map<string, number>()
  let found: { sourceRevision: number; lowest: string; highest: string } | undefined
  for await (const chunk of events({ first: span?.first ?? 1, last: base.baseRevision })) {
    signal?.throwIfAborted()
    for (const { key, revision } of chunk) {
      while (span !== undefined && span.last < revision) span = spans.next().value
      if (span !== undefined && span.first <= revision) {
        if (touchedKeys.has(key) && !changedKeys.has(key)) deferredKeys.set(key, revision)
        changedKeys.set(key, revision)
        found ??= { sourceRevision: revision - 1, lowest: key, highest: key }
        if (key < found.lowest) found.lowest = key
        if (key > found.highest) found.highest = key
      } else if (span === undefined ? changedKeys.has(key) : found) {
        touchedKeys.add(key)
        deferredKeys.delete(key)
      }
    }
  }
  if (found === undefined) return undefined
  const { sourceRevision, lowest, highest } = found
  return {
    ...base,
    range: { key: lowest, end: `${highest}\0` },
    includes: ({ key }) => changedKeys.has(key),
    // The mod revision also protects a key if an old server has ended the events early.
    isTouched: ({ key, current }) =>
      touchedKeys.has(key) ||
      (current !== undefined && current.modRevision !== changedKeys.get(key)),
    source: historyAt(store, sourceRevision),
    sourceRevision,
    deferredKeys,
  }
}
