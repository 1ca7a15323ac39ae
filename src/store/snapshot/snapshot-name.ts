import { type LogIndex, logIndex, type Term, term } from '../../base/ids.js'

/** The Raft log position of a snapshot, as given in its file name. */
interface SnapshotPosition {
  readonly term: Term
  readonly index: LogIndex
}

const PATTERN = /^([0-9a-f]{16})-([0-9a-f]{16})\.snap$/
const DATABASE_PATTERN = /^([0-9a-f]{16})\.snap\.db$/

const hex16 = (value: number): string => value.toString(16).padStart(16, '0')

/** `<term>-<index>.snap`, both as 16 hex digits, so that names sort in snapshot order. */
export const snapshotName = (position: SnapshotPosition): string =>
  `${hex16(position.term)}-${hex16(position.index)}.snap`

/** Returns undefined if `name` is not a snapshot file name. */
export function parseSnapshotName(name: string): SnapshotPosition | undefined {
  const match = PATTERN.exec(name)
  if (match === null) return undefined
  return {
    term: term(Number.parseInt(match[1] as string, 16)),
    index: logIndex(Number.parseInt(match[2] as string, 16)),
  }
}

/** The index in `<index>.snap.db`, a database received with a snapshot; otherwise undefined. */
export function parseDatabaseName(name: string): LogIndex | undefined {
  const match = DATABASE_PATTERN.exec(name)
  return match === null ? undefined : logIndex(Number.parseInt(match[1] as string, 16))
}
