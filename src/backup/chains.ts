import { randomBytes } from 'node:crypto'
import { idToHex, type MemberId } from '../base/ids.js'
import type { ArchivePosition } from './archive-position.js'
import type { BackupTarget } from './backup-target.js'
import { textFile } from './checksum.js'
import {
  type BackupFiles,
  type BackupName,
  byEntries,
  groupParsedNames,
  type LogName,
  parseBackupName,
  startName,
} from './file-names.js'

/** The number of last WAL archive files of each chain that every listing includes. */
export const LAST_FILES_LISTED = 3

/** A contiguous run of archived entries, written by one incarnation of a data directory. */
export interface Chain {
  id: string
  /** The chain that this one continues; undefined if the archive has none. */
  parent: ChainParent | undefined
  /**
   * - `resumed`: an earlier process wrote it, and a copy of the directory may have continued it.
   * - `new`: its start file has not been written yet.
   * - `started`: its files may be written.
   */
  state: 'resumed' | 'new' | 'started'
  /** Set while `startChain` runs. */
  starting: Promise<void> | undefined
}

interface ChainParent {
  readonly chain: Chain
  readonly last: number
  /** Whether entries are missing between the two chains. */
  readonly hasGap: boolean
}

export const newChain = (parent?: ChainParent): Chain => ({
  id: randomBytes(4).toString('hex'),
  parent,
  state: 'new',
  starting: undefined,
})

/** A chain that an earlier process wrote. */
export const knownChain = (id: string, state: 'resumed' | 'started'): Chain => ({
  id,
  state,
  parent: undefined,
  starting: undefined,
})

/** Compares member ids only, which are the same in all copies of a data directory. */
export const isSameMember = (one: string, other: string): boolean =>
  one.split('.', 1)[0] === other.split('.', 1)[0]

/** Whether the owner in a file name is a data directory of the member `id`. */
export const isOwnedBy = (owner: string, id: MemberId): boolean => isSameMember(owner, idToHex(id))

/** The files of a member, including those from other copies of its data directory. */
export function filesOfMember(files: BackupFiles, owner: string): BackupFiles {
  const all = [...files.stores, ...files.positions, ...files.logs, ...files.starts]
  return groupParsedNames(all.filter(({ member }) => isSameMember(member, owner)))
}

/** Selects the WAL archive files that a listing must include. */
export type LogFilter = (log: LogName) => boolean

/**
 * Lists a location, which may have too many WAL archive files to process at once. Of those that are
 * not wanted, it includes only the ones that show where each chain begins and ends. For
 * `onIncomplete`, see `BackupTarget.list`.
 */
export async function listBackups(
  target: BackupTarget,
  signal: AbortSignal,
  isWanted: LogFilter,
  onIncomplete?: () => void,
) {
  const listed: BackupName[] = []
  const boundaries = new Map<string, readonly LogName[]>()
  const otherNames = await target.list(
    signal,
    (name) => {
      const file = parseBackupName(name)
      if (file?.kind === 'log' && !isWanted(file)) {
        const key = `${file.member}-${file.chain}`
        boundaries.set(key, boundaryFiles([...(boundaries.get(key) ?? []), file]))
      } else if (file !== undefined) listed.push(file)
      return file === undefined
    },
    onIncomplete,
  )
  return { files: groupParsedNames(listed.concat(...boundaries.values())), otherNames }
}

/** Files overlap after a crash, so the one with the last entry need not be among the last files. */
function boundaryFiles(logs: LogName[]): readonly LogName[] {
  const end = logs.reduce((index, { last }) => Math.max(index, last), 0)
  const lastFrom = logs.length - LAST_FILES_LISTED
  return logs.sort(byEntries).filter((log, at) => at === 0 || at >= lastFrom || log.last === end)
}

/** The last index of each chain of a member and of its copies, keyed by `MEMBER-CHAIN`. */
function chainEnds(files: BackupFiles, member: string): Readonly<Record<string, number>> {
  const ends: Record<string, number> = {}
  const add = (key: string, end: number): void => {
    ends[key] = Math.max(ends[key] ?? 0, end)
  }
  for (const log of files.logs) {
    if (isSameMember(log.member, member)) add(`${log.member}-${log.chain}`, log.last)
  }
  for (const position of files.positions) {
    if (isSameMember(position.member, member))
      add(`${position.member}-${position.chain}`, position.index)
  }
  return ends
}

export interface ChainOwner {
  readonly target: BackupTarget
  readonly memberId: string
  /** The archive position that the previous process saved. */
  readonly saved: ArchivePosition | undefined
  /** The last index that an earlier process can have archived, unless there was a rollback. */
  readonly logEnd: number
  /** Removes `logEnd` from the saved position, because the next file may end after it. */
  readonly onResumed: (chain: Chain, last: number) => Promise<void>
}

/**
 * Ensures that the archive records the parent of a chain. A resumed chain is continued, unless the
 * archive has entries of it that this data directory lacks or that another directory wrote. In that
 * case the directory was rolled back or copied, and a new timeline starts here.
 */
export function startChain(chain: Chain, owner: ChainOwner, signal: AbortSignal): Promise<void> {
  if (chain.state === 'started') return Promise.resolve()
  chain.starting ??= start(chain, owner, signal).finally(() => {
    chain.starting = undefined
  })
  return chain.starting
}

async function start(chain: Chain, owner: ChainOwner, signal: AbortSignal): Promise<void> {
  const { memberId, saved, target } = owner
  // A member must keep writing its backups to a server that truncates listings.
  const { files } = await listBackups(
    target,
    signal,
    () => false,
    () => undefined,
  )
  if (chain.state === 'resumed' && saved !== undefined && hasDiverged(files, saved, owner)) {
    const before = knownChain(saved.chain, 'started')
    const { id, parent, state } = newChain({ chain: before, last: saved.last, hasGap: false })
    Object.assign(chain, { id, parent, state })
  }
  if (chain.state === 'resumed' && saved !== undefined) await owner.onResumed(chain, saved.last)
  const { id, parent } = chain
  if (parent !== undefined) {
    await startChain(parent.chain, owner, signal)
    const { last, hasGap } = parent
    const name = startName({ member: memberId, chain: id, parent: parent.chain.id, last, hasGap })
    await target.write(name, textFile(JSON.stringify({ seen: chainEnds(files, memberId) })), signal)
  }
  chain.state = 'started'
}

function hasDiverged(
  files: BackupFiles,
  saved: ArchivePosition,
  { memberId, logEnd }: ChainOwner,
): boolean {
  const isOfChain = ({ chain, member }: { readonly chain: string; readonly member: string }) =>
    chain === saved.chain && isSameMember(member, memberId)
  return (
    // Another chain continues this one, perhaps from a copy of this directory.
    files.starts.some(
      ({ member, parent }) => parent === saved.chain && isSameMember(member, memberId),
    ) ||
    // Compares with the WAL, not with the saved position: a crash may have come between a file and
    // the position update, or between a snapshot and the entries before it.
    files.logs.some((log) => isOfChain(log) && (log.last > logEnd || log.member !== memberId)) ||
    files.positions.some((one) => isOfChain(one) && (one.index > logEnd || one.member !== memberId))
  )
}
