/** Faults that break only a part of one member. Each lasts until the others have proven available. */
import type { MemberProcess } from '../../interop/support/member-process.js'
import { pause } from '../../interop/support/until.js'
import { pick } from '../random.js'
import { SLOWDOWN } from '../slowdown.js'
import { LeaseHolder } from '../workload/lease-holder.js'
import {
  alongside,
  committedTerm,
  type Fault,
  type FaultContext,
  othersThan,
  ownMember,
} from './fault.js'

/** Waits until each other member has served a write and a renewal, and a lease has expired. */
async function untilAvailableWithout(context: FaultContext, broken: MemberProcess): Promise<void> {
  const { arena, workload, random } = context
  const healthy = othersThan(context, broken)
  const lease = new LeaseHolder(arena, workload.history)
  for (const member of healthy) {
    await arena.until(`a renewal at ${member.name}`, () => lease.renew(member))
    await committedTerm(context, member)
  }
  const observer = pick(random, healthy)
  await arena.until('an abandoned lease expires', () => lease.hasExpired(observer))
}

/** Picks a member, mostly as the leader. Without a `SmallDisk`, its whole process has to freeze. */
async function pickDisk(context: FaultContext) {
  const { arena, random } = context
  const { smallDisk } = arena
  const member = (smallDisk && arena.members[0]) ?? ownMember(context)
  if (random(3) > 0) await arena.moveLeader(member)
  const whileFrozen = (wait: () => Promise<void>): Promise<void> => {
    if (smallDisk !== undefined) return smallDisk.whileFrozen(wait)
    member.signal('SIGSTOP')
    return wait().finally(() => member.signal('SIGCONT'))
  }
  return { member, whileFrozen }
}

export const stallDisk: Fault = async (context) => {
  const { member, whileFrozen } = await pickDisk(context)
  await whileFrozen(() => untilAvailableWithout(context, member))
  return member.name
}

export const slowDisk: Fault = async (context) => {
  const { member, whileFrozen } = await pickDisk(context)
  const delayMs = (50 + context.random(400)) * SLOWDOWN
  const step = (): Promise<void> => whileFrozen(() => pause(delayMs))
  await alongside({ count: 1, step }, () => untilAvailableWithout(context, member))
  return `${member.name}, ${delayMs} ms`
}

/** The leader either cannot receive or cannot send. */
export const oneWayLeader: Fault = async (context) => {
  const { arena, random } = context
  const leader = await arena.leader()
  const isDeaf = random(2) === 0
  for (const { name } of othersThan(context, leader)) {
    if (isDeaf) arena.proxy.set(name, leader.name, { kind: 'hold' })
    else arena.proxy.set(leader.name, name, { kind: 'hold' })
  }
  await untilAvailableWithout(context, leader)
  arena.proxy.heal()
  return `${leader.name} cannot ${isDeaf ? 'receive' : 'send'}`
}

/** To its peers, the leader's process seems to have exited. Its clients still reach it. */
export const firewallLeader: Fault = async (context) => {
  const { arena } = context
  const leader = await arena.leader()
  const reopen = arena.proxy.refuse(leader.name)
  for (const { name } of othersThan(context, leader)) {
    arena.proxy.set(name, leader.name, { kind: 'cut' })
  }
  await untilAvailableWithout(context, leader)
  arena.proxy.heal()
  await reopen()
  return leader.name
}
