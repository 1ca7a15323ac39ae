/** Faults of a member's process: signals, failpoints, clocks and file descriptors. */

import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { METHODS } from '../../../../src/client/methods.js'
import { pause } from '../../interop/support/until.js'
import { pick, shuffled } from '../random.js'
import { SLOWDOWN } from '../slowdown.js'
import { attempt } from '../workload/connection.js'
import {
  alongside,
  anyMember,
  FAULT_MS,
  type Fault,
  othersThan,
  ownMember,
  ownMembers,
  PAST_ELECTION_MS,
  within,
} from './fault.js'

/** A failpoint that is not reached within this time is disabled again. */
const PANIC_WITHIN_MS = 3000 * SLOWDOWN
/** The kills of one `killRepeatedly`. */
export const KILLS_PER_ROUND = 5

/** Kills one member, or as many as the cluster can lose. */
export const kill: Fault = async ({ arena, random }) => {
  const count = 1 + random((arena.members.length - 1) >> 1)
  const members = shuffled(random, arena.members).slice(0, count)
  await Promise.all(members.map((member) => member.kill()))
  await pause(random(500))
  for (const member of members) arena.restart(member)
  return members.map(({ name }) => name).join(', ')
}

export const killAll: Fault = async ({ arena }) => {
  await Promise.all(arena.members.map((member) => member.kill()))
  for (const member of arena.members) arena.restart(member)
  return ''
}

/** Kills a member while it compacts and reclaims space, and sometimes again while it recovers. */
export const killDuringCompaction: Fault = async (context) => {
  const { arena, workload, random } = context
  // Mostly a follower, because an election takes longer than the rest of the fault.
  const leader = await arena.leader()
  const followers = ownMembers(context).filter((one) => one !== leader)
  const member =
    followers.length > 0 && random(8) > 0 ? pick(random, followers) : ownMember(context)
  await workload.compact(member)
  const defragmented = random(2) === 0 && attempt(arena.admin(member).call(METHODS.defragment, {}))
  await pause(random(pick(random, [5, 30, 200])))
  await arena.supervise()
  await member.kill()
  await defragmented
  arena.restart(member)
  if (random(6) === 0) {
    await pause(100 + random(400))
    await arena.supervise()
    await member.kill()
    arena.restart(member)
  }
  await within(10_000, () => arena.serves(member))
  return member.name
}

export const killRepeatedly: Fault = async (context) => {
  const names: string[] = []
  while (names.length < KILLS_PER_ROUND) names.push(await killDuringCompaction(context))
  return names.join(', ')
}

export const terminate: Fault = async (context) => {
  const { arena, workload, random } = context
  const member = ownMember(context)
  await pause(random(FAULT_MS))
  await workload.compact(member)
  await pause(random(300))
  await arena.supervise()
  const { code, signal } = await member.stop()
  // `stop` sends SIGKILL after 15 s, which an overloaded machine may need.
  if (signal !== 'SIGTERM' && signal !== 'SIGKILL' && !arena.isExcused(member, code)) {
    throw new Error(`${member.name} exited with ${code ?? signal} on SIGTERM:\n${member.log(3000)}`)
  }
  arena.restart(member)
  return member.name
}

export const freeze: Fault = async (context) => {
  const member = pick(context.random, [await context.arena.leader(), anyMember(context)])
  member.signal('SIGSTOP')
  await pause(pick(context.random, [500, PAST_ELECTION_MS]))
  member.signal('SIGCONT')
  return member.name
}

export const stepClock: Fault = async (context) => {
  const member = ownMember(context)
  // Within the validity of the certificates.
  const offsetSeconds = pick(context.random, [3600, -3600, 43_200, -7])
  context.arena.setClock(member, offsetSeconds)
  await pause(FAULT_MS)
  context.arena.setClock(member, 0)
  return `${member.name} by ${offsetSeconds} s`
}

/** The failpoints that the workload reaches by itself. */
const WRITE_FAILPOINTS = [
  ...['raftBeforeSave', 'raftAfterSave', 'raftBeforeLeaderSend', 'raftBeforeFollowerSend'],
  ...['raftBeforeAdvance', 'walBeforeSync', 'walAfterSync', 'beforeApplyOneEntryNormal'],
  ...['beforeWritebackBuf', 'afterWritebackBuf', 'beforeStartDBTxn', 'afterStartDBTxn'],
  ...['commitBeforePreCommitHook', 'commitAfterPreCommitHook', 'beforeCommit', 'afterCommit'],
  'beforeSendWatchResponse',
]
const COMPACTION_FAILPOINTS = [
  ...['compactBeforeCommitScheduledCompact', 'compactAfterCommitScheduledCompact'],
  ...['compactAfterAcquiredBatchTxLock', 'compactBeforeCommitBatch', 'compactAfterCommitBatch'],
  ...['compactBeforeSetFinishedCompact', 'compactAfterSetFinishedCompact'],
  ...['defragBeforeCopy', 'defragBeforeRename'],
]

const panicAt =
  (names: readonly string[]): Fault =>
  async (context) => {
    const { arena, workload, random } = context
    const name = pick(random, names)
    const member = ownMember(context)
    const other = pick(random, othersThan(context, member))
    if (name === 'raftBeforeLeaderSend') await arena.moveLeader(member)
    if (name === 'raftBeforeFollowerSend') await arena.moveLeader(other)
    arena.allowExit(member, /failpoint panic/)
    await arena.failpoint(member, name, 'panic')
    if (name.startsWith('compact')) await workload.compact(other)
    if (name.startsWith('defrag')) await attempt(arena.admin(member).call(METHODS.defragment, {}))
    const hasExited = await within(PANIC_WITHIN_MS, () => !member.isRunning)
    if (!hasExited) await arena.failpoint(member, name)
    return `${member.name} at ${name}${hasExited ? '' : ', not reached'}`
  }

export const panic = panicAt(WRITE_FAILPOINTS)
export const panicInCompaction = panicAt(COMPACTION_FAILPOINTS)

/** One step of a member becomes slow, or drops messages. */
export const stall: Fault = async (context) => {
  const { arena, random } = context
  const member = ownMember(context)
  const [name, terms] = pick(random, [
    ['walBeforeSync', '20.0%sleep(60)'],
    ['walAfterSync', '20.0%sleep(60)'],
    ['beforeApplyOneEntryNormal', '5.0%sleep(40)'],
    ['beforeCommit', '50.0%sleep(80)'],
    ['raftDropHeartbeat', 'return'],
    ['raftDropHeartbeat', '30.0%return'],
    ['beforeSendWatchResponse', '10.0%sleep(50)'],
  ] as const)
  await arena.failpoint(member, name, terms)
  await pause(PAST_ELECTION_MS)
  await arena.failpoint(member, name)
  return `${member.name} with ${name}=${terms}`
}

/** Lowers a member's open-file limit to about what it uses, while new clients connect. */
export const exhaustDescriptors: Fault = async (context) => {
  const { arena, workload, random } = context
  const member = ownMember(context)
  await arena.supervise()
  const { pid } = member
  const limit = /open files +(\d+)/.exec(readFileSync(`/proc/${pid}/limits`, 'utf8'))?.[1]
  const setLimit = (soft: unknown): Promise<unknown> =>
    promisify(execFile)('prlimit', [`--pid=${pid}`, `--nofile=${soft}:`]).catch(async (error) => {
      if (!(await within(1000, () => !member.isRunning))) throw error
    })
  const step = async (): Promise<void> => {
    const client = workload.connect(member)
    await client.send(workload.requests.draw('small'), { timeoutMs: 500 })
    await pause(random(100))
    client.connection.reset()
  }
  // A member that cannot open a WAL or backend file exits, as after any failed disk write.
  arena.allowExit(member, /EMFILE|too many open files/)
  const used = readdirSync(`/proc/${pid}/fd`).length
  await alongside({ count: 6, step }, async () => {
    for (let count = 0; count < 3 && member.isRunning; count += 1) {
      await setLimit(pick(random, [3, used + random(6), used + random(6)]))
      await pause(300)
      await setLimit(limit)
      await pause(200)
    }
  })
  return `${member.name}${member.isRunning ? '' : ', exited'}`
}
