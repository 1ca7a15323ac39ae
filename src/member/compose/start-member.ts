import type { Scheduler } from '../../ports/clock.js'
import type { Member } from '../member.js'

interface MemberTimers extends Pick<Scheduler, 'later'> {
  every(intervalMs: number, work: () => void): void
}

/** Sets a restored member running. The server and the simulator both start a member this way. */
export function startMember({ life, settings }: Member, timers: MemberTimers): void {
  timers.every(settings.tickMs, () => life.tick())
  life.start()
  timers.later(0, () => life.campaignWhenAlone())
}
