import type { Backend } from '../../store/backend/backend.js'
import { AlarmRequest } from '../../wire/rpc.js'
import type { MemberOptions } from '../member-options.js'
import type { ProposalAdmission } from './proposal-admission.js'

/**
 * Whether the backend can grow by this many bytes within its quota. A put is checked on arrival,
 * and again when it is applied.
 */
export const fitsQuota = (
  { inUseBytes }: Pick<Backend, 'inUseBytes'>,
  { quotaBytes }: { readonly quotaBytes: number },
  bytes: number,
): boolean => inUseBytes + bytes < quotaBytes

interface NoSpaceAlarmOptions extends Pick<MemberOptions, 'id'> {
  readonly admission: Pick<ProposalAdmission, 'propose'>
}

/** Raises this member's NOSPACE alarm in the cluster. */
export class NoSpaceAlarm {
  readonly #options: NoSpaceAlarmOptions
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
    })
  }
}
