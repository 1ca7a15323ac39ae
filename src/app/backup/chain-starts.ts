import { randomBytes } from 'node:crypto'
import type { LogIndex } from '../../base/ids.js'
import type { ArchivePosition } from './archive-position.js'
import { type BackupFiles, backupsAmong, startName } from './backup-names.js'
import type { BackupTarget } from './backup-target.js'

/** A run of entries in the archive, by one life of a data directory. */
export interface Chain {
  id: string
  /** What it goes on from; undefined = nothing that is in the archive. */
  parent: ChainParent | undefined
  /**
   * `resumed`: an earlier run wrote it, and others may have gone on from there too; `new`: no file
   * says what it follows; `started`: its files may be written.
   */
  state: 'resumed' | 'new' | 'started'
  /** Set while `startChain` is at work. */
  starting: Promise<void> | undefined
}

export interface ChainParent {
  readonly chain: Chain
  readonly last: number
  /** Whether entries are missing between the two. */
  readonly hasGap: boolean
}

export const newChain = (parent?: ChainParent): Chain => ({
  id: randomBytes(4).toString('hex'),
  parent,
  state: 'new',
  starting: undefined,
})

/** The chain that an earlier run wrote. */
export const knownChain = (id: string, state: 'resumed' | 'started'): Chain => ({
  id,
  state,
  parent: undefined,
  starting: undefined,
})

/** A member has the same id in all copies of its data directory. */
export const isSameMember = (one: string, other: string): boolean =>
  one.split('.', 1)[0] === other.split('.', 1)[0]

/** How far the chains of a member and of its copies go, by `MEMBER-CHAIN`. */
export function chainEnds(
  { logs, places }: Pick<BackupFiles, 'logs' | 'places'>,
  member: string,
): Readonly<Record<string, number>> {
  const ends: Record<string, number> = {}
  const add = (key: string, end: number): void => {
    ends[key] = Math.max(ends[key] ?? 0, end)
  }
  for (const log of logs) {
    if (isSameMember(log.member, member)) add(`${log.member}-${log.chain}`, log.last)
  }
  for (const place of places) {
    if (isSameMember(place.member, member)) add(`${place.member}-${place.chain}`, place.index)
  }
  return ends
}

export interface ChainOwner {
  readonly target: BackupTarget
  readonly memberId: string
  /** Where the earlier run came to, by its own note. */
  readonly noted: ArchivePosition | undefined
  /** The last entry that the member's own log had at its start. */
  readonly logEnd: LogIndex
}

/**
 * Sees to it that the archive says what a chain follows. One of an earlier run goes on, unless the
 * archive has entries of it that this data directory lacks, or has it from another one: then the
 * directory was put back to an earlier state or copied, and another history begins here.
 */
export function startChain(chain: Chain, owner: ChainOwner, signal: AbortSignal): Promise<void> {
  if (chain.state === 'started') return Promise.resolve()
  chain.starting ??= start(chain, owner, signal).finally(() => {
    chain.starting = undefined
  })
  return chain.starting
}

async function start(chain: Chain, owner: ChainOwner, signal: AbortSignal): Promise<void> {
  const { memberId, noted, target } = owner
  const files = backupsAmong(await target.list(signal))
  if (chain.state === 'resumed' && noted !== undefined && isContinued(files, noted, owner)) {
    const before = knownChain(noted.chain, 'started')
    const { id, parent, state } = newChain({ chain: before, last: noted.last, hasGap: false })
    Object.assign(chain, { id, parent, state })
  }
  const { id, parent } = chain
  if (parent !== undefined) {
    await startChain(parent.chain, owner, signal)
    const { last, hasGap } = parent
    const name = startName({ member: memberId, chain: id, parent: parent.chain.id, last, hasGap })
    const content = [Buffer.from(JSON.stringify({ seen: chainEnds(files, memberId) }))]
    await target.write(name, async () => content.pop(), signal)
  }
  chain.state = 'started'
}

function isContinued(
  { logs, places, starts }: BackupFiles,
  noted: ArchivePosition,
  { memberId, logEnd }: ChainOwner,
): boolean {
  const isOfChain = ({ chain, member }: { readonly chain: string; readonly member: string }) =>
    chain === noted.chain && isSameMember(member, memberId)
  return (
    // Another one went on from this chain, from a copy of this directory perhaps.
    starts.some(({ member, parent }) => parent === noted.chain && isSameMember(member, memberId)) ||
    // A crash may have come between a file and its note, or a store and the log in front of it.
    logs.some((log) => isOfChain(log) && (log.last > logEnd || log.member !== memberId)) ||
    places.some((one) => isOfChain(one) && (one.index > logEnd || one.member !== memberId))
  )
}
