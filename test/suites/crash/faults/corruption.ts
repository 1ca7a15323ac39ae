/** Bits flip in the backend of a member, which must repair itself. */
import { closeSync, openSync, readdirSync, readSync, rmSync, statSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { METHODS } from '../../../../src/client/methods.js'
import type { MemberProcess } from '../../interop/support/member-process.js'
import { pause } from '../../interop/support/until.js'
import { shuffled } from '../random.js'
import { attempt } from '../workload/connection.js'
import { type Fault, type FaultContext, ownMembers } from './fault.js'

/** Every record of the workload is longer than this, so each one is hit. */
const FLIP_INTERVAL_BYTES = 61
const FLIPPED_BYTES_MAX = 1024 ** 2

const repairsPath = ({ dataDir }: MemberProcess): string => join(dataDir, 'member/repairs')
const hasRepaired = (member: MemberProcess): boolean =>
  statSync(repairsPath(member), { throwIfNoEntry: false }) !== undefined

/** Changes the files in place, while the member may append to them or delete them. */
function flipBits({ dataDir }: MemberProcess, bit: number): void {
  const directory = join(dataDir, 'member/leveldb/segments')
  try {
    for (const name of readdirSync(directory).filter((one) => one.endsWith('.seg'))) {
      const file = openSync(join(directory, name), 'r+')
      const bytes = Buffer.alloc(FLIPPED_BYTES_MAX)
      const length = readSync(file, bytes, 0, bytes.length, 0)
      for (let at = 100; at < length; at += FLIP_INTERVAL_BYTES)
        bytes[at] = (bytes[at] ?? 0) ^ (1 << bit)
      writeSync(file, bytes, 0, length, 0)
      closeSync(file)
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  }
}

/** Returns once the member has started a repair. */
async function corrupt({ arena, random }: FaultContext, member: MemberProcess): Promise<void> {
  // A run has more repairs than the limit of a day allows.
  rmSync(repairsPath(member), { force: true })
  const logStart = member.log().length
  const isRepairing = (): boolean => member.log().includes('"the backend is corrupt"', logStart)
  // Until it has flushed a live row, a member has nothing to lose.
  await arena.until(`${member.name} finds corruption`, async () => {
    if (isRepairing()) return true
    flipBits(member, random(8))
    await attempt(arena.admin(member).call(METHODS.hash, {}, { timeoutMs: 2000 }))
    await pause(200)
    return false
  })
}

/** One or two running members find corrupt rows. One of them may be killed during its repair. */
export const corruptBackends: Fault = async (context) => {
  const { arena, random } = context
  const own = ownMembers(context)
  // One member of this project stays intact, as the source. A small disk may not fit two copies.
  const candidates = own.filter((one) => arena.smallDisk === undefined || one !== arena.members[0])
  const victims = shuffled(random, candidates).slice(0, Math.min(1 + random(2), own.length - 1))
  await Promise.all(victims.map((member) => corrupt(context, member)))
  const killed = random(2) === 0 ? victims[0] : undefined
  if (killed !== undefined) {
    await pause(random(500))
    await killed.kill()
    arena.restart(killed)
  }
  for (const member of victims) {
    // A member that was killed has to find the corruption again.
    await arena.until(`${member.name} is repaired`, async () => {
      await attempt(arena.admin(member).call(METHODS.hash, {}, { timeoutMs: 2000 }))
      return hasRepaired(member)
    })
  }
  return `${victims.map(({ name }) => name).join(' and ')}${killed ? ', killed' : ''}`
}
