import type { MemberId } from '../base/ids.js'
import type { JoinOptions } from './join-cluster.js'
import { JoinFailure } from './join-failure.js'
import { conflictingMembers, planJoin } from './join-plan.js'

const PAUSE_MS = 1000
/** Attempts between two warnings. */
const WARNING_INTERVAL = 10

/**
 * Waits until a member may give up its data: its own cluster has a quorum without it, and would let
 * it join. Resolves to undefined then, or to the reason why waiting cannot help. `knownIds` are the
 * members according to its data.
 */
export async function awaitReplaceable(
  { cluster, joiner, log, sleep }: Pick<JoinOptions, 'cluster' | 'joiner' | 'log' | 'sleep'>,
  knownIds: readonly MemberId[],
): Promise<string | undefined> {
  for (let attempt = 1; ; attempt++) {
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
}
