/** Faults of a member's data directory: it fills up, is lost, is converted, or is copied while in use. */
import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { EXIT } from '../../../../src/cli/command-failure.js'
import { METHODS } from '../../../../src/client/methods.js'
import { MemberProcess, programOf } from '../../interop/support/member-process.js'
import { freePort } from '../../interop/support/ports.js'
import { pause } from '../../interop/support/until.js'
import { EXIT_BUG } from '../arena.js'
import { Violation } from '../checks/history.js'
import { pick, type Random, shuffled } from '../random.js'
import { attempt } from '../workload/connection.js'
import { PREFIX } from '../workload/requests.js'
import {
  committedTerm,
  FAULT_MS,
  type Fault,
  type FaultContext,
  othersThan,
  ownMember,
  ownMembers,
  within,
} from './fault.js'

const run = promisify(execFile)
const NO_SPACE = /no space left|ENOSPC/
/** The manual says to repeat a copy that fails because the member deleted a file. */
const COPY_ATTEMPTS = 10

/** Runs the `etcdutl` of the member's own release, and returns its output. */
async function etcdutl({ options }: MemberProcess, args: readonly string[]): Promise<string> {
  const program = options.program ?? programOf(options.kind).at(-1) ?? ''
  const name = basename(program).replace('etcd', 'etcdutl')
  return (await run(join(dirname(program), name), args)).stdout
}

export const fillDisk: Fault = async (context) => {
  const { arena } = context
  const { smallDisk } = arena
  const member = (smallDisk && arena.members[0]) ?? ownMember(context)
  arena.allowExit(member, NO_SPACE)
  const release = smallDisk?.fill()
  if (release === undefined) await arena.failpoint(member, 'diskNoSpace', 'return')
  // A member waits for space. It exits only if the disk fills up during a write of LevelDB.
  const hasExited = await within(2 * FAULT_MS, () => !member.isRunning)
  if (release === undefined) await arena.failpoint(member, 'diskNoSpace')
  else if (hasExited) {
    // A start on the full disk must do no harm either.
    await arena.supervise()
    arena.allowExit(member, NO_SPACE)
    await within(FAULT_MS, () => !member.isRunning)
  }
  release?.()
  return `${member.name}${hasExited ? ', exited' : ''}`
}

/** A member loses its disk, and is replaced by one with a new id. */
export const wipe: Fault = async (context) => {
  const { arena, random } = context
  const member = pick(random, arena.members.slice(arena.smallDisk === undefined ? 0 : 1))
  const others = othersThan(context, member)
  const [ID, { peerUrl }] = [arena.idOf(member), member.options]
  await member.kill()
  member.wipe()
  // A change that timed out may have been applied, so the member lists decide.
  const listsOfAll = () =>
    Promise.all(
      others.map((one) => arena.admin(one).call(METHODS.memberList, { linearizable: true })),
    )
  await arena.until(`${member.name} is removed`, async () => {
    await attempt(arena.admin(pick(random, others)).call(METHODS.memberRemove, { ID }))
    return (await listsOfAll()).every(({ members }) => members.length === others.length)
  })
  await arena.until(`${member.name} is added`, async () => {
    const request = { peerURLs: [peerUrl] }
    await attempt(arena.admin(pick(random, others)).call(METHODS.memberAdd, request))
    return (await listsOfAll()).every(({ members }) => members.length > others.length)
  })
  arena.restart(member)
  return member.name
}

/**
 * Converts a killed member's data to etcd's format, and lets the member import it again. Restore
 * guides use `member/snap/db`, so that file must not outlive the import with its old contents.
 */
export const reimport: Fault = async (context) => {
  const { arena, workload, random } = context
  const onSmallDisk = arena.smallDisk && arena.members[0]
  const member = pick(
    random,
    ownMembers(context).filter((one) => one !== onSmallDisk),
  )
  const exported = `${member.dataDir}-exported`
  await member.kill()
  await etcdutl(member, ['export', member.dataDir, '--to', exported])
  member.wipe()
  renameSync(exported, member.dataDir)
  arena.restart(member)
  const isInterrupted = random(2) === 0
  if (isInterrupted) {
    await pause(300 + random(700))
    await arena.supervise()
    await member.kill()
    arena.restart(member)
  }
  const { acknowledged } = workload.history
  await arena.until(`${member.name} serves`, () => arena.serves(member))
  const database = join(member.dataDir, 'member/snap/db')
  if (existsSync(database)) {
    await pause(FAULT_MS)
    const { revision } = JSON.parse(
      await etcdutl(member, ['snapshot', 'status', database, '-wjson']),
    )
    if (revision < acknowledged) {
      throw new Violation(`${database} has revision ${revision}, but ${acknowledged} was applied`)
    }
  }
  return `${member.name}${isInterrupted ? ', killed again' : ''}`
}

/**
 * `cp -r` visits directories in no particular order, and takes a while if they are large. The test's
 * directories are small, so it pauses after each one.
 */
async function copySlowly(from: string, to: string, random: Random): Promise<void> {
  const pauseMs = pick(random, [0, 100, FAULT_MS])
  const target = join(to, 'member')
  mkdirSync(target, { recursive: true })
  for (const name of shuffled(random, readdirSync(join(from, 'member')))) {
    await run('cp', ['-r', join(from, 'member', name), target], { env: { PATH: process.env.PATH } })
    await pause(random(pauseMs + 1))
  }
}

/** Returns the number of attempts. */
async function copyDirectory(from: string, to: string, random: Random): Promise<number> {
  for (let attempts = 1; ; attempts += 1) {
    rmSync(to, { recursive: true, force: true })
    try {
      await copySlowly(from, to, random)
      return attempts
    } catch (error) {
      if (attempts === COPY_ATTEMPTS || !String(error).includes('No such file')) throw error
      await pause(100)
    }
  }
}

/** Returns whether the copy serves, as opposed to exiting with an error message. */
async function startCopy({ arena }: FaultContext, copy: MemberProcess): Promise<boolean> {
  const connection = arena.connect(copy, 'root')
  copy.start()
  await arena.until('the copy serves or exits', async () => {
    return !copy.isRunning || (await connection.call(METHODS.memberList, { linearizable: true }))
  })
  connection.reset()
  if (copy.isRunning) return true
  const { code } = await copy.ended()
  if (code !== null && code !== EXIT_BUG) return false
  throw new Violation(`the copy crashed:\n${copy.log(3000)}`)
}

/** Runs `cp -r` on a running member, starts a new cluster from the copy, and reads all its keys. */
export const copyWhileRunning: Fault = async (context) => {
  const { arena, workload } = context
  const original = ownMember(context)
  const directory = join(arena.cluster.directory, 'copy')
  mkdirSync(directory)
  const { protocol } = new URL(original.clientUrl)
  const url = async (): Promise<string> => `${protocol}//127.0.0.1:${await freePort()}`
  const [clientUrl, peerUrl] = [await url(), await url()]
  const identity = ['--initial-cluster', `${original.name}=${peerUrl}`]
  const copy = new MemberProcess({
    ...original.options,
    directory,
    clientUrl,
    peerUrl,
    listenPeerUrl: peerUrl,
    flags: [...identity, '--force-new-cluster'],
    environment: {},
  })
  const term = await committedTerm(context, original)
  const attempts = await copyDirectory(original.dataDir, copy.dataDir, context.random)
  // The copy commits all entries in its WAL. After an election, the cluster may have dropped some.
  let isComparable = term === (await committedTerm(context, original))
  const client = workload.connect(copy)
  try {
    const hasStarted = await startCopy(context, copy)
    const rejection = /"error":"([^"]*)[^\n]*\n?$/.exec(copy.log(3000))?.[1]
    if (!hasStarted) {
      const source = join(directory, 'rejected')
      renameSync(copy.dataDir, source)
      await etcdutl(original, [
        ...['rescue', source, '--data-dir', copy.dataDir, '--name', original.name],
        ...[...identity, '--initial-advertise-peer-urls', peerUrl, '--bump-revision=0'],
      ]).catch((error: { code?: number; stdout: string }) => {
        if (error.code !== EXIT.dataLost) throw error
        // Without the latest writes, the copy still has a state that the cluster had.
        isComparable &&= !/^ {2}(lost|uncertain|unknown-keys):/m.test(error.stdout)
      })
      if (!(await startCopy(context, copy))) {
        throw new Violation(`the rescued copy does not start:\n${copy.log(3000)}`)
      }
    }
    if (isComparable) {
      const { revision } = await arena.until('a read of the copy', async () => {
        if (!copy.isRunning) throw new Violation(`the copy exited:\n${copy.log(3000)}`)
        return (await client.send({ kind: 'read', key: PREFIX, serializable: true })).outcome
      })
      if (revision < workload.history.oldest) {
        throw new Violation(`the copy is at revision ${revision}, long before it was made`)
      }
    }
    await copy.kill()
    rmSync(directory, { recursive: true })
    return `${original.name}, ${attempts} attempts${hasStarted ? '' : `, rescued after: ${rejection}`}`
  } finally {
    client.connection.reset()
    await copy.kill()
  }
}
