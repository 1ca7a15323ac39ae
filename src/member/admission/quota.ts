import type { HistorySize } from '../../core/mvcc/key-index/history-sizes.js'
import { recordBytes } from '../../store/segments/segment-format.js'
import { AlarmRequest } from '../../wire/rpc.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { MemberSettings } from '../member-settings.js'
import type { ReplicatedState } from '../replicated-state.js'
import type { ProposalAdmission } from './proposal-admission.js'

type QuotaState = Pick<ReplicatedState, 'backend' | 'store'>
type QuotaSettings = Pick<MemberSettings, 'logBytesMax' | 'quotaBytes'>

/** The size of these rows in the backend. Omits the one byte that marks a tombstone. */
export const backendBytesOf = ({ rowCount, valueBytes }: HistorySize): number =>
  rowCount * recordBytes(false, 0) + valueBytes

/**
 * The backend size that counts toward the quota. Rows that an applied compaction is about to free
 * do not count, because a follower that catches up applies entries faster than it frees rows. That
 * allowance is limited to one quota and one in-memory Raft log, so the backend stays bounded even
 * if writes outrun compactions forever.
 */
export function quotaUsedBytes(
  { backend, store }: QuotaState,
  { logBytesMax = 0, quotaBytes }: QuotaSettings,
): number {
  const backlogBytes = backendBytesOf(store.history.backlog)
  return backend.inUseBytes - Math.min(backlogBytes, quotaBytes + logBytesMax)
}

/**
 * Whether the backend can grow by this many bytes within its quota. A put is checked on arrival,
 * and again when it is applied.
 */
export const fitsQuota = (state: QuotaState, settings: QuotaSettings, bytes: number): boolean =>
  state.backend.inUseBytes + bytes < settings.quotaBytes ||
  quotaUsedBytes(state, settings) + bytes < settings.quotaBytes

interface NoSpaceAlarmOptions extends Pick<MemberOptions, 'id'> {
  readonly admission: Pick<ProposalAdmission, 'propose'>
  readonly current: Pick<CurrentState, 'state'>
}

/** Beyond this many waiting rejections, a write is rejected before the alarm is active. */
const ALARM_WAITERS_MAX = 1024

/** Raises this member's NOSPACE alarm in the cluster. */
export class NoSpaceAlarm {
  readonly #options: NoSpaceAlarmOptions
  readonly #waiters: (() => void)[] = []
  #isInFlight = false

  constructor(options: NoSpaceAlarmOptions) {
    this.#options = options
  }

  /** Does nothing while an earlier alarm proposal is in flight. */
  raise(): void {
    if (this.#isInFlight) return
    this.#isInFlight = true
    const { id: memberID, admission } = this.#options
    const request = AlarmRequest.encode({ action: 'ACTIVATE', memberID, alarm: 'NOSPACE' })
    admission.propose('alarm', request, () => {
      this.#isInFlight = false
      for (const done of this.#waiters.splice(0)) done()
    })
  }

  /** Calls `done` at once, unless an alarm is about to become active or its proposal to fail. */
  whenSettled(done: () => void): void {
    const isPending = this.#isInFlight && !this.#options.current.state.alarms.isActive('NOSPACE')
    if (isPending && this.#waiters.length < ALARM_WAITERS_MAX) this.#waiters.push(done)
    else done()
  }
}
