/**
 * The marker of a member that ran before and has lost its data. It restricts the member's vote also
 * after a restart, when the WAL holds only a part of the leader's Raft log.
 */
import { join } from 'node:path'
import { failureText } from '../../base/failure-text.js'
import { idToHex, type MemberId, memberId } from '../../base/ids.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import type { DataLoss } from '../../core/raft/rollback.js'
import type { DataLossFinding } from '../../member/ports.js'
import type { Disk } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'
import { writeMarker } from './rollback-marker.js'

/** The first line of this file has the ids of the other voters, separated by spaces. */
export const DATA_LOSS_MARKER = 'lost-data'

type Location = Readonly<{ disk: Disk; dataDir: string }>

const pathOf = ({ dataDir }: Location): string => join(dataDir, 'member', DATA_LOSS_MARKER)

/** An incomplete file counts too, without voters. Throws DiskError. */
export function readDataLoss(location: Location): DataLoss | undefined {
  const { disk } = location
  if (disk.stat(pathOf(location)) === undefined) return undefined
  const text = new TextDecoder().decode(disk.read(pathOf(location)))
  const ids = /^[\da-f]{1,16}(?: [\da-f]{1,16})*(?=\n)/.exec(text)?.[0].split(' ') ?? []
  return { otherVoters: ids.map((id) => memberId(BigInt(`0x${id}`))) }
}

/**
 * For a member without entries from a leader: durably writes the marker if a peer's member list has
 * the client URLs that the member published in an earlier run. Throws DiskError.
 */
export function recordDataLoss(
  location: Location,
  self: MemberId,
  members: readonly ClusterMember[],
): DataLoss | undefined {
  if (!members.some(({ id, clientUrls }) => id === self && clientUrls.length > 0)) return undefined
  const others = members.filter(({ id, isLearner }) => id !== self && !isLearner)
  const otherVoters = others.map(({ id }) => id)
  writeMarker(location, DATA_LOSS_MARKER, otherVoters.map(idToHex).join(' '))
  return { otherVoters }
}

/** Like `recordDataLoss`, for a running member. Never throws. */
export function findDataLossIn(...given: Parameters<typeof recordDataLoss>): DataLossFinding {
  try {
    const loss = recordDataLoss(...given)
    return loss === undefined ? { kind: 'none' } : { kind: 'lost', loss }
  } catch (error) {
    return { kind: 'unknown', reason: failureText(error) }
  }
}

/** Call this once the member has applied a write that it proposed after its start. */
export function forgetDataLoss(location: Location, log: Log): void {
  const { disk, dataDir } = location
  if (disk.stat(pathOf(location)) === undefined) return
  disk.remove(pathOf(location))
  // A marker that returned after a power failure would withhold a vote that the others may need.
  disk.syncDirectory(join(dataDir, 'member'))
  log.info('this member has caught up after the loss of its data, and votes again')
}
