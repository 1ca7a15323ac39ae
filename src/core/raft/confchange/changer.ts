import type { LogIndex, MemberId } from '../../../base/ids.js'
import { NO_MEMBER } from '../../../base/ids.js'
import { exhaustive } from '../../../base/invariant.js'
import type { ConfChangeSingle } from '../../../wire/raftpb.js'
import type { Progress } from '../tracker/progress.js'
import type { ProgressTracker, TrackerConfig } from '../tracker/progress-tracker.js'

/** A configuration and the progress of exactly its members. */
export interface Membership {
  readonly config: TrackerConfig
  readonly progress: ReadonlyMap<MemberId, Progress>
}

/** The membership after a change, or why the change cannot be made (etcd's text). */
export type ChangeResult = Membership | string

/** A copy to work on. */
interface Draft {
  readonly incoming: Set<MemberId>
  readonly outgoing: Set<MemberId>
  readonly learners: Set<MemberId>
  readonly learnersNext: Set<MemberId>
  autoLeave: boolean
  readonly progress: Map<MemberId, Progress>
}

/**
 * Computes new configurations (Raft §6, thesis 4.3). It never modifies its input: results are
 * copies that the caller activates. Removing an absent member or adding a present one is not an
 * error.
 */
export class ConfChanger {
  readonly #tracker: ProgressTracker
  readonly #lastIndex: LogIndex
  readonly #membership: Membership

  /** Probing of new members starts at `lastIndex`. `membership` defaults to the tracker's. */
  constructor(tracker: ProgressTracker, lastIndex: LogIndex, membership: Membership = tracker) {
    this.#tracker = tracker
    this.#lastIndex = lastIndex
    this.#membership = membership
  }

  /** Changes at most one voter, any number of learners: both configurations share a majority. */
  simple(changes: readonly ConfChangeSingle[]): ChangeResult {
    const draft = this.#draft()
    if (isJoint(draft)) return "can't apply simple config change in joint config"
    const error = this.#apply(draft, changes)
    if (error !== undefined) return error
    if (differenceCount(this.#membership.config.incoming, draft.incoming) > 1) {
      return 'more than one voter changed without entering joint config'
    }
    return finish(draft)
  }

  /** Enters a joint configuration: the current voters are outgoing, the changed ones incoming. */
  enterJoint(autoLeave: boolean, changes: readonly ConfChangeSingle[]): ChangeResult {
    const draft = this.#draft()
    if (isJoint(draft)) return 'config is already joint'
    if (draft.incoming.size === 0) return "can't make a zero-voter config joint"
    for (const id of draft.incoming) draft.outgoing.add(id)
    const error = this.#apply(draft, changes)
    if (error !== undefined) return error
    draft.autoLeave = autoLeave
    return finish(draft)
  }

  /** Leaves a joint configuration. Demoted voters become learners, and removed ones are dropped. */
  leaveJoint(): ChangeResult {
    const draft = this.#draft()
    if (!isJoint(draft)) return "can't leave a non-joint config"
    for (const id of draft.learnersNext) {
      draft.learners.add(id)
      const progress = draft.progress.get(id)
      if (progress !== undefined) progress.isLearner = true
    }
    draft.learnersNext.clear()
    for (const id of draft.outgoing) {
      if (!draft.incoming.has(id) && !draft.learners.has(id)) draft.progress.delete(id)
    }
    draft.outgoing.clear()
    draft.autoLeave = false
    return finish(draft)
  }

  #draft(): Draft {
    const { config, progress } = this.#membership
    const copies = new Map<MemberId, Progress>()
    for (const [id, original] of progress) copies.set(id, original.clone())
    return {
      incoming: new Set(config.incoming),
      outgoing: new Set(config.outgoing),
      learners: new Set(config.learners),
      learnersNext: new Set(config.learnersNext),
      autoLeave: config.autoLeave,
      progress: copies,
    }
  }

  #apply(draft: Draft, changes: readonly ConfChangeSingle[]): string | undefined {
    for (const { type, nodeId } of changes) {
      // etcd sets the id to 0 in a change that it rejects when applying it.
      if (nodeId === NO_MEMBER) continue
      switch (type) {
        case 'ConfChangeAddNode':
          this.#makeVoter(draft, nodeId)
          break
        case 'ConfChangeAddLearnerNode':
          this.#makeLearner(draft, nodeId)
          break
        case 'ConfChangeRemoveNode':
          remove(draft, nodeId)
          break
        case 'ConfChangeUpdateNode':
          break
        case 'UNKNOWN':
          return 'a change has an unknown type'
        default:
          exhaustive(type)
      }
    }
    return draft.incoming.size === 0 ? 'removed all voters' : undefined
  }

  #makeVoter(draft: Draft, id: MemberId): void {
    const progress = draft.progress.get(id)
    if (progress === undefined) this.#join(draft, id, false)
    else progress.isLearner = false
    draft.learners.delete(id)
    draft.learnersNext.delete(id)
    draft.incoming.add(id)
  }

  /** An outgoing voter becomes a learner only after the joint phase, because no member is both. */
  #makeLearner(draft: Draft, id: MemberId): void {
    const progress = draft.progress.get(id)
    if (progress === undefined) {
      this.#join(draft, id, true)
      draft.learners.add(id)
      return
    }
    if (progress.isLearner) return
    remove(draft, id)
    draft.progress.set(id, progress)
    if (draft.outgoing.has(id)) {
      draft.learnersNext.add(id)
      return
    }
    progress.isLearner = true
    draft.learners.add(id)
  }

  #join(draft: Draft, id: MemberId, isLearner: boolean): void {
    draft.progress.set(id, this.#tracker.createProgress(id, this.#lastIndex, isLearner))
  }
}

function remove(draft: Draft, id: MemberId): void {
  draft.incoming.delete(id)
  draft.learners.delete(id)
  draft.learnersNext.delete(id)
  if (!draft.outgoing.has(id)) draft.progress.delete(id)
}

const isJoint = (draft: Draft): boolean => draft.outgoing.size > 0

function differenceCount(a: ReadonlySet<MemberId>, b: ReadonlySet<MemberId>): number {
  let count = 0
  for (const id of a) if (!b.has(id)) count += 1
  for (const id of b) if (!a.has(id)) count += 1
  return count
}

function finish(draft: Draft): ChangeResult {
  const { incoming, outgoing, learners, learnersNext, autoLeave, progress } = draft
  const config: TrackerConfig = { incoming, outgoing, learners, learnersNext, autoLeave }
  const membership = { config, progress }
  return checkInvariants(membership) ?? membership
}

/** etcd's message for the invariant that a membership violates; undefined if it is valid. */
export function checkInvariants({ config, progress }: Membership): string | undefined {
  const { incoming, outgoing, learners, learnersNext } = config
  for (const id of [...incoming, ...outgoing, ...learners, ...learnersNext]) {
    if (!progress.has(id)) return `${id} has no progress record`
  }
  for (const id of learnersNext) {
    if (!outgoing.has(id)) return `${id} is a future learner, but not an outgoing voter`
    if (progress.get(id)?.isLearner === true) {
      return `${id} is a future learner, but its progress says that it already is one`
    }
  }
  for (const id of learners) {
    if (outgoing.has(id)) return `${id} is both a learner and an outgoing voter`
    if (incoming.has(id)) return `${id} is both a learner and an incoming voter`
    if (progress.get(id)?.isLearner === false) {
      return `${id} is a learner, but its progress says that it votes`
    }
  }
  if (outgoing.size > 0) return undefined
  if (learnersNext.size > 0) return 'only a joint configuration has future learners'
  return config.autoLeave ? 'only a joint configuration is left automatically' : undefined
}
