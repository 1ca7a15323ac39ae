/** String formats for log lines, identical to etcd's. */
import type { MemberId } from '../../base/ids.js'
import type { ConfState } from '../../wire/raftpb.js'
import { type ProgressStatus, progressStatusOf } from './raft-status.js'
import type { Progress, ProgressState } from './tracker/progress.js'
import { sortedIds, type TrackerConfig } from './tracker/progress-tracker.js'

const PROGRESS_NAMES: Readonly<Record<ProgressState, string>> = {
  probe: 'StateProbe',
  replicate: 'StateReplicate',
  snapshot: 'StateSnapshot',
}

/** `(1 2 3)`. */
const describeIds = (ids: Iterable<MemberId>): string => `(${sortedIds(ids).join(' ')})`

/** `voters=(1 2)&&(1) learners=(3) learners_next=(4) autoleave`, omitting empty parts. */
export function describeConfig(config: TrackerConfig): string {
  const parts = [`voters=${describeIds(config.incoming)}`]
  if (config.outgoing.size > 0) parts[0] += `&&${describeIds(config.outgoing)}`
  if (config.learners.size > 0) parts.push(`learners=${describeIds(config.learners)}`)
  if (config.learnersNext.size > 0) {
    parts.push(`learners_next=${describeIds(config.learnersNext)}`)
  }
  if (config.autoLeave) parts.push('autoleave')
  return parts.join(' ')
}

export const describeProgress = (progress: Progress): string =>
  describeProgressStatus(progressStatusOf(progress))

/** `StateReplicate match=7 next=9 learner paused pendingSnap=5 inactive inflight=1[full]`. */
export function describeProgressStatus(status: ProgressStatus): string {
  let text = `${PROGRESS_NAMES[status.state]} match=${status.match} next=${status.next}`
  if (status.isLearner) text += ' learner'
  if (status.isPaused) text += ' paused'
  if (status.pendingSnapshot > 0) text += ` pendingSnap=${status.pendingSnapshot}`
  if (!status.recentActive) text += ' inactive'
  if (status.inflightCount > 0) {
    text += ` inflight=${status.inflightCount}`
    if (status.inflightIsFull) text += '[full]'
  }
  return text
}

export function describeConfState(state: ConfState): string {
  const list = (ids: readonly MemberId[]): string => `[${ids.join(' ')}]`
  return (
    `Voters:${list(state.voters)} VotersOutgoing:${list(state.votersOutgoing)} ` +
    `Learners:${list(state.learners)} LearnersNext:${list(state.learnersNext)} ` +
    `AutoLeave:${state.autoLeave}`
  )
}
