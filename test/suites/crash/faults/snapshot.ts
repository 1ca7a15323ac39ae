/** Faults that make a member lag until it needs a snapshot, and then disturb the snapshot. */

import { METHODS } from '../../../../src/client/methods.js'
import type { MemberProcess } from '../../interop/support/member-process.js'
import { pause } from '../../interop/support/until.js'
import { Violation } from '../checks/history.js'
import { pick } from '../random.js'
import { SLOWDOWN } from '../slowdown.js'
import { attempt } from '../workload/connection.js'
import { rangeOf } from '../workload/recording-client.js'
import { PREFIX } from '../workload/requests.js'
import {
  alongside,
  anyMember,
  committedTerm,
  type Fault,
  type FaultContext,
  othersThan,
  ownMember,
  ownMembers,
  within,
} from './fault.js'

/** A member that restarts at once usually keeps its own backend, and one that lags gets a snapshot. */
export const SNAPSHOT_FLAGS = ['--snapshot-count', '200', '--snapshot-catchup-entries', '300']
const LAG_ENTRIES = 700
const CONCURRENT_ENTRIES = 50
/** How long a fault waits for a snapshot under load. The round waits longer, without load. */
const SNAPSHOT_WITHIN_MS = 15_000 * SLOWDOWN
const SNAPSHOTS_IN_A_ROW_MAX = 4

const countIn = (member: MemberProcess, message: string): number =>
  member.log(Number.POSITIVE_INFINITY).split(`"msg":"${message}"`).length - 1

export const snapshotsApplied = (member: MemberProcess): number =>
  countIn(member, 'applied snapshot')

/** Appends entries that change nothing to the Raft log. Returns how many were acknowledged. */
async function appendEntries({ arena }: FaultContext, member: MemberProcess): Promise<number> {
  const responses = await Promise.all(
    Array.from({ length: CONCURRENT_ENTRIES }, () =>
      attempt(arena.admin(member).call(METHODS.deleteRange, rangeOf('none'))),
    ),
  )
  return responses.filter((response) => response !== undefined).length
}

/** Makes the leader discard the entries that an absent member needs. */
async function leaveBehind(context: FaultContext, absent: MemberProcess): Promise<void> {
  let appended = 0
  await context.arena.until(`writes without ${absent.name}`, async () => {
    appended += await appendEntries(context, pick(context.random, othersThan(context, absent)))
    return appended >= LAG_ENTRIES
  })
}

/** Returns whether `receiver` applied a snapshot from `sender`, as opposed to a later leader. */
export async function sendSnapshot(
  context: FaultContext,
  sender: MemberProcess,
  receiver: MemberProcess,
): Promise<boolean> {
  const { arena } = context
  await arena.moveLeader(sender)
  const term = await committedTerm(context, sender)
  const before = snapshotsApplied(receiver)
  await receiver.kill()
  await leaveBehind(context, receiver)
  arena.restart(receiver)
  await within(SNAPSHOT_WITHIN_MS, () => arena.serves(receiver))
  return snapshotsApplied(receiver) > before && term === (await committedTerm(context, sender))
}

export const snapshot: Fault = async (context) => {
  const receiver = anyMember(context)
  const sender = pick(context.random, othersThan(context, receiver))
  const isApplied = await sendSnapshot(context, sender, receiver)
  return `${sender.name} to ${receiver.name}${isApplied ? '' : ', not confirmed'}`
}

/** A member receives a snapshot while it serves long serializable reads. */
export const snapshotDuringReads: Fault = async (context) => {
  const { arena, workload, random } = context
  const member = ownMember(context)
  const others = othersThan(context, member)
  if ((await arena.leader()) === member) await arena.moveLeader(pick(random, others))
  const before = snapshotsApplied(member)
  for (const { name } of others) arena.proxy.set(name, member.name, { kind: 'cut' })
  await leaveBehind(context, member)
  arena.proxy.heal()
  const client = workload.connect(member)
  // The member reads every value, but the response is small.
  const minModRevision = workload.history.acknowledged + 1_000_000
  const step = async (): Promise<void> => {
    const read = { kind: 'read', key: PREFIX, serializable: true, minModRevision } as const
    if ((await client.send(read)).outcome === undefined) await pause(20)
  }
  await alongside({ count: 8, step }, () => within(SNAPSHOT_WITHIN_MS, () => arena.serves(member)))
  client.connection.reset()
  const applied = snapshotsApplied(member) - before
  return `${(await arena.leader()).name} to ${member.name}, ${applied} applied`
}

const SNAPSHOT_FAILPOINTS = [
  ...['raftBeforeSaveSnap', 'raftAfterSaveSnap', 'raftAfterWALRelease'],
  ...['snapDBRenameBeforeDirSync', 'applyBeforeOpenSnapshot', 'applyAfterOpenSnapshot'],
  ...['raftBeforeApplySnap', 'raftAfterApplySnap'],
]

export const panicInSnapshot: Fault = async (context) => {
  const { arena, random } = context
  const member = ownMember(context)
  const name = pick(random, SNAPSHOT_FAILPOINTS)
  await member.kill()
  await leaveBehind(context, member)
  arena.restart(member, `${name}=panic`)
  arena.allowExit(member, /failpoint panic/)
  await within(SNAPSHOT_WITHIN_MS, async () => !member.isRunning || (await arena.serves(member)))
  await arena.failpoint(member, name)
  return `${member.name} at ${name}${member.isRunning ? ', not reached' : ''}`
}

/** Kills the receiver or the sender of a snapshot at a random moment of the transfer. */
export const killDuringSnapshot: Fault = async (context) => {
  const { arena, random } = context
  const receiver = ownMember(context)
  await receiver.kill()
  await leaveBehind(context, receiver)
  const sender = await arena.leader()
  const before = countIn(receiver, 'receiving database snapshot')
  arena.restart(receiver)
  const hasBegun = await within(
    SNAPSHOT_WITHIN_MS,
    () => countIn(receiver, 'receiving database snapshot') > before,
  )
  await pause(random(pick(random, [10, 100, 400])))
  const victim = pick(random, [receiver, receiver, sender])
  await arena.supervise()
  await victim.kill()
  arena.restart(victim)
  return `${victim.name}, from ${sender.name} to ${receiver.name}${hasBegun ? '' : ', not begun'}`
}

/** While a snapshot is in transit, the leader appends more entries than it normally retains. */
export const slowSnapshot: Fault = async (context) => {
  const { arena, random } = context
  const receiver = ownMember(context)
  const senders = ownMembers(context).filter((member) => member !== receiver)
  // An etcd leader does not retain the entries that follow a snapshot.
  if (senders.length === 0) return snapshot(context)
  const sender = pick(random, senders)
  await arena.moveLeader(sender)
  const term = await committedTerm(context, sender)
  await receiver.kill()
  await leaveBehind(context, receiver)
  const before = snapshotsApplied(receiver)
  const applied = (): number => snapshotsApplied(receiver) - before
  arena.restart(receiver, 'snapDBRenameBeforeDirSync=sleep(700);applyBeforeOpenSnapshot=sleep(700)')
  const step = (): Promise<unknown> => Promise.all([appendEntries(context, sender), pause(70)])
  await alongside({ count: 1, step }, () =>
    within(
      SNAPSHOT_WITHIN_MS,
      async () => applied() > SNAPSHOTS_IN_A_ROW_MAX || (await arena.serves(receiver, 500)),
    ),
  )
  const count = applied()
  if (count > SNAPSHOTS_IN_A_ROW_MAX && term === (await committedTerm(context, sender))) {
    throw new Violation(`${receiver.name} has not caught up after ${count} snapshots in a row`)
  }
  await arena.failpoint(receiver, 'snapDBRenameBeforeDirSync')
  await arena.failpoint(receiver, 'applyBeforeOpenSnapshot')
  return `${sender.name} to ${receiver.name}, ${count} applied`
}
