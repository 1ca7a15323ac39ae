/** Follows a decline in the number of keys, and finds the revision that best undoes it. */
import { latin1FromBytes } from '../../../../base/bytes/latin1.js'
import type { RevisionChange } from './revision-changes.js'

/** The most recently written keys that are remembered, and the most deletions. */
const WRITES_MAX = 200_000
const DELETIONS_MAX = 400_000
/** Keys that come and go during a decline, such as locks, only decide between equal revisions. */
const NEW_KEY_WEIGHT = 1 / 1024
/** Deletions before a long pause are unrelated if this many times more follow it. */
const AFTER_PAUSE_FACTOR = 4

interface Write {
  /** The revision of the key's last put; 0 = before the decline. */
  readonly written: number
  /** Whether the key was created during the decline. */
  readonly isNew: boolean
}

/** The revisions from `written` to just before `deleted` have the key's last value. */
interface Deletion extends Write {
  readonly deleted: number
}

/** The part of a decline that one restore undoes. */
export interface Undo {
  /** The first revision to undo. */
  readonly first: number
  readonly keys: number
  /** The number of keys that were deleted before `first`. */
  readonly earlier: number
  /** The number of keys that were overwritten between `first` and their deletion. */
  readonly outdated: number
}

export class Decline {
  readonly first: number
  /** The net loss of keys so far. */
  keys = 0
  /** The oldest first. */
  #writes = new Map<string, Write>()
  readonly #deletions: Deletion[] = []

  constructor(first: number) {
    this.first = first
  }

  add({ revision, events, deletions, creations }: RevisionChange): void {
    this.keys += deletions - creations
    for (const { type, kv } of events) {
      if (kv === undefined) continue
      const key = latin1FromBytes(kv.key)
      const { written = 0, isNew = false } = this.#writes.get(key) ?? {}
      this.#writes.delete(key)
      if (type === 'PUT') {
        this.#writes.set(key, { written: revision, isNew: kv.createRevision >= this.first })
        if (this.#writes.size > WRITES_MAX)
          this.#writes = new Map([...this.#writes].slice(WRITES_MAX / 2))
      } else if (this.#deletions.length < (isNew ? DELETIONS_MAX / 2 : DELETIONS_MAX))
        this.#deletions.push({ written, isNew, deleted: revision })
    }
  }

  /** Whether all keys that this revision deletes were created during the decline. */
  deletesOnlyNew({ events }: RevisionChange): boolean {
    return events.every(
      ({ type, kv }) => type === 'PUT' || (kv && this.#writes.get(latin1FromBytes(kv.key))?.isNew),
    )
  }

  /** For the decline as it was at revision `last`, when it had lost `keys`. */
  undo(last: number, keys: number): Undo {
    const all = this.#deletions.filter(({ deleted }) => deleted <= last)
    const pause = pauseStart(all.filter(({ isNew }) => !isNew))
    const first = bestStart(all.filter(({ deleted }) => deleted > pause)) ?? this.first
    const count = (test: (one: Deletion) => boolean): number => all.filter(test).length
    const earlier = count(({ isNew, deleted }) => !isNew && deleted < first)
    const outdated = count(({ isNew, written }) => !isNew && written >= first)
    const undone = count((one) => one.deleted >= first && !(one.isNew && one.written >= first))
    return { first, keys: earlier === 0 ? keys : undone, earlier, outdated }
  }
}

/** The last of a few deletions after which a pause outlasts all the others; 0 = no such pause. */
function pauseStart(deletions: readonly Deletion[]): number {
  const last = deletions.at(-1)?.deleted ?? 0
  const few = deletions.slice(0, Math.floor(deletions.length / (AFTER_PAUSE_FACTOR + 1)))
  const isBeforePause = ({ deleted }: Deletion, at: number): boolean => {
    const next = deletions[at + 1]?.deleted ?? deleted
    return next - deleted - 1 > last - next
  }
  return few.findLast(isBeforePause)?.deleted ?? 0
}

/** The deletion just before which the most deleted keys had their last value. */
function bestStart(deletions: readonly Deletion[]): number | undefined {
  const weightOf = ({ isNew }: Deletion): number => (isNew ? NEW_KEY_WEIGHT : 1)
  const byWrite = deletions.toSorted((left, right) => left.written - right.written).values()
  let next = byWrite.next().value
  let [score, bestScore] = [0, 0]
  let best: number | undefined
  for (const deletion of deletions) {
    for (; next !== undefined && next.written < deletion.deleted; next = byWrite.next().value)
      score += weightOf(next)
    if (score > bestScore) [best, bestScore] = [deletion.deleted, score]
    score -= weightOf(deletion)
  }
  return best
}
