/** What all faults have in common. */

import { METHODS } from '../../../../src/client/methods.js'
import type { MemberProcess } from '../../interop/support/member-process.js'
import { pause } from '../../interop/support/until.js'
import { type Arena, isEtcd } from '../arena.js'
import { pick, type Random } from '../random.js'
import { SLOWDOWN } from '../slowdown.js'
import { rangeOf } from '../workload/recording-client.js'
import type { Workload } from '../workload/workload.js'

export interface FaultContext {
  readonly arena: Arena
  readonly workload: Workload
  readonly random: Random
}

/** Disturbs the cluster, and leaves it able to recover by itself. Returns what it did. */
export type Fault = (context: FaultContext) => Promise<string>

/** Longer than the longest election timeout, which is twice the configured one. */
export const PAST_ELECTION_MS = 2300 * SLOWDOWN
/** How long other faults last. */
export const FAULT_MS = 1500 * SLOWDOWN

export const anyMember = ({ arena, random }: FaultContext): MemberProcess =>
  pick(random, arena.members)

/** The members that run this project's server. Only they have failpoints, and are under test. */
export const ownMembers = ({ arena }: FaultContext): readonly MemberProcess[] =>
  arena.members.filter((member) => !isEtcd(member))

export const ownMember = (context: FaultContext): MemberProcess =>
  pick(context.random, ownMembers(context))

export const othersThan = ({ arena }: FaultContext, member: MemberProcess): MemberProcess[] =>
  arena.members.filter((one) => one !== member)

/** Waits until the condition holds, but at most `ms`. Returns whether it holds. */
export async function within(
  ms: number,
  condition: () => boolean | Promise<boolean>,
): Promise<boolean> {
  for (const endMs = performance.now() + ms; performance.now() < endMs; await pause(20)) {
    if (await condition()) return true
  }
  return false
}

/** Runs `step` again and again in `count` concurrent loops, until `main` has settled. */
export async function alongside<Result>(
  { count, step }: Readonly<{ count: number; step: () => Promise<unknown> }>,
  main: () => Promise<Result>,
): Promise<Result> {
  let isRunning = true
  const loops = Array.from({ length: count }, async () => {
    while (isRunning) await step()
  })
  try {
    return await main()
  } finally {
    isRunning = false
    await Promise.all(loops)
  }
}

/** Raft's term after a write that the member committed. Equal terms mean that no election occurred. */
export function committedTerm({ arena }: FaultContext, member: MemberProcess): Promise<number> {
  return arena.until(`a write at ${member.name}`, async () => {
    const { header } = await arena.admin(member).call(METHODS.deleteRange, rangeOf('none'))
    return header?.raftTerm
  })
}
