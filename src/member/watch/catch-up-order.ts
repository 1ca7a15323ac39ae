import type { Watcher } from './watcher.js'

/**
 * Chooses the lagging watchers that the next read of the MVCC store serves. Reads start at these
 * positions in rotation:
 *
 * - the newest, so that a watch after a list waits for nobody's backlog;
 * - the oldest, whose reads overtake and absorb the other watchers, so that a revision is read
 *   about three times at most, however many watchers lag;
 * - that of the watcher that has waited longest, so that none starves.
 */
export class CatchUpOrder {
  #turn = 0

  /**
   * Returns at most `countMax` watchers within `span` revisions of the first one, which has the
   * lowest position. `watchers` must be non-empty, and have the least recently served first.
   */
  choose(
    watchers: readonly Watcher[],
    { span, countMax }: Readonly<{ span: number; countMax: number }>,
  ): Watcher[] {
    const direction = DIRECTIONS[this.#turn] ?? 0
    this.#turn = (this.#turn + 1) % DIRECTIONS.length
    const first = watchers.reduce((best, watcher) =>
      (watcher.nextRevision - best.nextRevision) * direction > 0 ? watcher : best,
    )
    const chosen = [first]
    for (const watcher of watchers) {
      if (chosen.length >= countMax) break
      const distance = watcher.nextRevision - first.nextRevision
      if (watcher !== first && distance >= 0 && distance < span) chosen.push(watcher)
    }
    return chosen
  }
}

/**
 * Where reads start in rotation: at the newest position, at the oldest position, and at the first
 * watcher regardless of its position.
 */
const DIRECTIONS = [1, -1, 0] as const
