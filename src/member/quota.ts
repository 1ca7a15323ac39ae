import type { Backend } from '../store/backend/backend.js'
import { AlarmRequest } from '../wire/rpc.js'
import type { Intake } from './intake.js'
import type { MemberOptions } from './member-options.js'

/**
 * Whether the quota leaves room for so many bytes more. A put is looked at when it comes, and again
 * when it is applied.
 */
export const leavesRoom = (
  { sizeBytes }: Pick<Backend, 'sizeBytes'>,
  { quotaBytes }: { readonly quotaBytes: number },
  bytes: number,
): boolean => sizeBytes + bytes < quotaBytes

export interface NoSpaceAlarmOptions extends Pick<MemberOptions, 'id'> {
  readonly intake: Pick<Intake, 'propose'>
}

/** Reports to the whole cluster that this member's quota is used up. */
export class NoSpaceAlarm {
  readonly #options: NoSpaceAlarmOptions
  #isUnderWay = false

  constructor(options: NoSpaceAlarmOptions) {
    this.#options = options
  }

  /** One such proposal is under way at most. */
  raise(): void {
    if (this.#isUnderWay) return
    this.#isUnderWay = true
    const { id: memberID, intake } = this.#options
    const request = AlarmRequest.encode({ action: 'ACTIVATE', memberID, alarm: 'NOSPACE' })
    intake.propose('alarm', request, () => {
      this.#isUnderWay = false
    })
  }
}
