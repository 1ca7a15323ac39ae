import type { MemberId } from '../base/ids.js'
import type { JoinOptions } from './join-cluster.js'
import { JoinFailure } from './join-failure.js'
import { conflictingMembers, planJoin } from './join-plan.js'

const PAUSE_MS = 1000
/** Attempts between two warnings. */
const WARNING_INTERVAL = 10

export interface ReplacementWait {
  /** How long to wait even if the cluster could replace the member at once. */
  readonly delayMs: number
  /** Polled about once a second. False ends the wait. */
  readonly isNeeded: () => boolean
}

/**
 * Waits until a member may give up its data, which is when its own cluster has a quorum without it
 * and would let it join. Resolves to undefined at that point, or when the wait is no longer needed.
 * Resolves to a reason if waiting cannot help. `knownIds` are the members according to the member's
 * data.
 */
export async function awaitReplaceable(
  { cluster, joiner, log, sleep }: Pick<JoinOptions, 'cluster' | 'joiner' | 'log' | 'sleep'>,
  knownIds: readonly MemberId[],
  { delayMs, isNeeded }: ReplacementWait,
): Promise<string | undefined> {
  for (let leftMs = delayMs; leftMs > 0 && isNeeded(); leftMs -= PAUSE_MS) await sleep(PAUSE_MS)
  for (let attempt = 1; isNeeded(); attempt++) {
    try {
      const view = await cluster.view()
      if (knownIds.length > 0 && !view.members.some(({ id }) => knownIds.includes(id)))
        return 'its URLs lead to another cluster'
      const alive = new Set<MemberId>()
      for (const member of conflictingMembers(joiner, view.members))
        if (await cluster.isAlive(member)) alive.add(member.id)
      const step = planJoin(joiner, view, alive)
      if (step.kind === 'add' || step.kind === 'remove') return undefined
      throw new JoinFailure(step.kind, step.why)
    } catch (error) {
      if (!(error instanceof JoinFailure)) throw error
      if (error.kind === 'refuse') return error.message
      if (attempt % WARNING_INTERVAL === 1) {
        log.warn('waiting for a quorum of the other members to replace this one', {
          reason: error.message,
          advice: 'if their data is lost too, stop all members and run "etcdutl rescue"',
        })
      }
      await sleep(PAUSE_MS)
    }
  }
  return undefined
}
