/** Raft log entries, written by etcd or by a later version, that this version cannot apply. */
import type { LogIndex } from '../../base/ids.js'

/**
 * Fields of InternalRaftRequest that are no-ops in etcd too. 9900 is `downgrade_version_test` of
 * 3.6, which only etcd's own tests send.
 */
const NO_OP_FIELDS: ReadonlySet<number | undefined> = new Set([9900])

export const changesNothing = (field: number | undefined): boolean => NO_OP_FIELDS.has(field)

/** The fatal error for an entry that cannot be applied, with its remedy. */
export const unknownEntryText = (index: LogIndex, kind: string): string =>
  `cannot apply Raft log entry ${index}: this version does not support it (${kind}); ` +
  'start a later version on this data directory, or replace this member with one that ' +
  'runs the program and version that wrote the entry'
