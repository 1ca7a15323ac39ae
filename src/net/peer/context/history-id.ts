/**
 * Distinguishes clusters that have the same cluster id but different Raft logs.
 *
 * A cluster id is derived from the flags, so a second bootstrap or a restore with the same flags
 * reuses it. Raft compares logs by index and term only, and would mix the entries of both clusters.
 */

/** The request header with the sender's history id. etcd neither sends nor reads it. */
export const HISTORY_HEADER = 'x-server-history'

/** The body of the 412 response to a member with another history. */
export const HISTORY_MISMATCH = 'cluster history mismatch'

/** Each part is equal on all members of a cluster, and undefined where a member cannot know it. */
export interface HistoryId {
  /** The revision at which the cluster started: 1, or that of the restored snapshot. */
  readonly baseRevision: number | undefined
  /** The id of the first committed request, in hex. Request ids start at a random value. */
  readonly firstRequest: string | undefined
}

export const UNKNOWN_HISTORY: HistoryId = { baseRevision: undefined, firstRequest: undefined }

/** For example `1/9f86d081884c7d65`. An unknown part is empty. */
export const formatHistoryId = ({ baseRevision, firstRequest }: HistoryId): string =>
  `${baseRevision ?? ''}/${firstRequest ?? ''}`

/** Text in any other form is an unknown history. */
export function parseHistoryId(text: string | undefined): HistoryId {
  const [, revision, firstRequest] = /^(\d{1,16})?\/([0-9a-f]{16})?$/.exec(text ?? '') ?? []
  return { baseRevision: revision === undefined ? undefined : Number(revision), firstRequest }
}

const differ = <Part>(a: Part | undefined, b: Part | undefined): boolean =>
  a !== undefined && b !== undefined && a !== b

/** Whether two members are certain to belong to different clusters. */
export const areDifferentHistories = (a: HistoryId, b: HistoryId): boolean =>
  differ(a.baseRevision, b.baseRevision) || differ(a.firstRequest, b.firstRequest)

/** The history id of the local member, as the peer transport uses it. */
export interface LocalHistory {
  readonly id: HistoryId
  /** Takes the unknown parts from a peer whose snapshot this member has received. */
  adopt(id: HistoryId): void
  /** Logs that a peer has another history. */
  reportMismatch(peerIdText: string, peerHistory?: HistoryId): void
  /** Registers the one listener that is called when more of `id` becomes known. */
  onChange(listener: () => void): void
}
