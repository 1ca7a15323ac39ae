import type { LogIndex, Term } from '../../base/ids.js'

/** Identifies an entry: no two entries share both term and index (Log Matching, Raft §5.3). */
export interface LogPosition {
  readonly term: Term
  readonly index: LogIndex
}

export const minIndex = (a: LogIndex, b: LogIndex): LogIndex => (a < b ? a : b)
export const maxIndex = (a: LogIndex, b: LogIndex): LogIndex => (a > b ? a : b)
