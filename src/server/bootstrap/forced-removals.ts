/**
 * `member/forced` lists the members that `--force-new-cluster` has removed, each with the last
 * entry that this member had at that time. No quorum has agreed to such a removal, so the removed
 * members may have newer data. The file's first line, and a header in the response to
 * `GET /members`, have the format `ID:TERM:INDEX,...`, newest first.
 */
import { join } from 'node:path'
import { idToHex, logIndex, type MemberId, term } from '../../base/ids.js'
import type { LogPosition } from '../../core/raft/log-position.js'
import { writeMarker } from '../datadir/rollback-marker.js'
import { type DataLocation, isDiskError } from '../recovery/data-location.js'

const FILE = 'forced'
/** Beyond this number, the oldest removals are dropped. */
const REMOVALS_MAX = 32
const REMOVAL = /[\da-f]{1,16}:\d{1,15}:\d{1,15}/g

type Location = Omit<DataLocation, 'walDir'>

const removalsIn = (text: string): readonly string[] =>
  text.split('\n', 1)[0]?.match(REMOVAL)?.slice(0, REMOVALS_MAX) ?? []

/**
 * The list of forced removals. It is empty if the file is missing or unreadable, because the member
 * itself does not need it.
 */
export function readForcedRemovals({ disk, dataDir }: Location): string {
  try {
    return removalsIn(new TextDecoder().decode(disk.read(join(dataDir, 'member', FILE)))).join()
  } catch (error) {
    if (isDiskError(error)) return ''
    throw error
  }
}

/** Durably adds members to the list. Throws DiskError. */
export function addForcedRemovals(
  location: Location,
  ids: readonly MemberId[],
  last: LogPosition,
): void {
  if (ids.length === 0) return
  const added = ids.map((id) => `${idToHex(id)}:${last.term}:${last.index}`)
  writeMarker(location, FILE, removalsIn([...added, readForcedRemovals(location)].join()).join())
}

/** The entry after which a member was removed; undefined if the list does not have the member. */
export function forcedRemovalOf(id: MemberId, list: string): LogPosition | undefined {
  const fields = removalsIn(list)
    .map((one) => one.split(':'))
    .find(([hex]) => hex === idToHex(id))
  return fields && { term: term(Number(fields[1])), index: logIndex(Number(fields[2])) }
}
