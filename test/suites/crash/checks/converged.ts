/** The checks that follow each fault, once the workload has stopped. */
import { revision as toRevision } from '../../../../src/base/ids.js'
import { METHODS } from '../../../../src/client/methods.js'
import type { MemberProcess } from '../../interop/support/member-process.js'
import { pause } from '../../interop/support/until.js'
import type { FaultContext } from '../faults/fault.js'
import { pick } from '../random.js'
import { rangeOf } from '../workload/recording-client.js'
import { PREFIX } from '../workload/requests.js'
import { Watcher } from '../workload/watcher.js'
import { Violation } from './history.js'
import type { Read } from './model.js'

const PROBE_MS = 5000

/** Reads all keys at the newest revision, at the compacted revision, and at one in between. */
async function readEverything(context: FaultContext, member: MemberProcess): Promise<void> {
  const { arena, workload, random } = context
  const { acknowledged, compactionRequested, oldest } = workload.history
  const first = Math.max(oldest, compactionRequested)
  const reads: readonly Read[] = [
    { kind: 'read', key: PREFIX },
    { kind: 'read', key: PREFIX, revision: first, countOnly: true },
    {
      kind: 'read',
      key: PREFIX,
      revision: pick(random, [first, first + random(acknowledged - first)]),
    },
  ]
  const client = workload.clients[0]?.[arena.members.indexOf(member)]
  for (const read of reads) {
    await arena.until(`${member.name} responds to ${JSON.stringify(read)}`, async () => {
      workload.history.throwIfViolated()
      return (await client?.send(read))?.outcome
    })
  }
}

/** Users and roles must survive every restart and snapshot. */
async function checkPermissions({ arena }: FaultContext, member: MemberProcess): Promise<void> {
  const connection = arena.connect(member, 'certificate')
  try {
    await arena.until(`${member.name} denies a read`, async () => {
      try {
        await connection.call(METHODS.range, rangeOf('forbidden'))
      } catch (error) {
        if (String(error).includes('permission denied')) return true
        throw error
      }
      throw new Violation(`${member.name} allows a read without permission`)
    })
  } finally {
    connection.reset()
  }
}

async function compareHashes({ arena }: FaultContext, revision: number): Promise<void> {
  // A compaction without a response may still be on its way to some members.
  const hashes = await arena.until('the same compacted revision on all members', async () => {
    const request = { revision: toRevision(revision) }
    const all = await Promise.all(
      arena.members.map((member) => arena.admin(member).call(METHODS.hashKV, request)),
    )
    return all.every(({ compactRevision }) => compactRevision === all[0]?.compactRevision) && all
  })
  if (new Set(hashes.map(({ hash }) => hash)).size === 1) return
  const shown = hashes.map(({ hash }, at) => `${arena.members[at]?.name} ${hash}`).join(', ')
  const range = `${hashes[0]?.compactRevision} to ${revision}`
  throw new Violation(`HashKV differs for revisions ${range}: ${shown}`)
}

/** Tells a stalled stream from a stalled connection, and both from a member that serves no watcher. */
async function diagnose({ arena, workload }: FaultContext, stalled: Watcher): Promise<string> {
  const lines = [`stalled: ${stalled}`]
  const { client } = stalled
  const { error } = await client.send({ kind: 'read', key: `${PREFIX}last` })
  const member = arena.members.find(({ name }) => name === client.member) as MemberProcess
  const other = workload.connect(member)
  const fresh = new Watcher(other, workload.history, stalled.next)
  await pause(PROBE_MS)
  lines.push(`after a read on its connection (${error ?? 'succeeded'}): ${stalled}`)
  lines.push(`on a new connection: ${fresh}`)
  fresh.close()
  other.connection.reset()
  return lines.join('\n')
}

async function untilWatched(context: FaultContext): Promise<void> {
  const { arena, workload } = context
  const { history, watchers } = workload
  const lagging = () => watchers.filter(({ next }) => next <= history.acknowledged)
  try {
    await arena.until(`all watchers reach revision ${history.acknowledged}`, () => {
      history.throwIfViolated()
      return history.watched >= history.acknowledged && lagging().length === 0
    })
  } catch (cause) {
    if (cause instanceof Violation) throw cause
    const reports = await Promise.all(lagging().map((watcher) => diagnose(context, watcher)))
    throw new Error([cause, ...reports].join('\n'), { cause })
  }
}

/** Checks that all members serve the model's data, and then the history. Returns its number of responses. */
export async function checkConverged(context: FaultContext): Promise<number> {
  const { arena, workload, random } = context
  const { history } = workload
  await arena.recover()
  const { revision } = await arena.until('a write succeeds', async () => {
    const client = pick(random, workload.clients.flat())
    return (await client.send(workload.requests.put(`${PREFIX}last`))).outcome
  })
  await Promise.all(arena.members.map((member) => readEverything(context, member)))
  if (arena.isSecure) await checkPermissions(context, pick(random, arena.members))
  await untilWatched(context)
  const responses = history.check()
  await compareHashes(context, revision)
  return responses
}
