/** The gateway's messages, limited to the fields the console reads. Responses omit zero values. */

export interface Header {
  readonly cluster_id?: string
  readonly member_id?: string
  readonly revision?: string
  readonly raft_term?: string
}

export interface KeyValue {
  readonly key: string
  readonly value?: string
  readonly create_revision: string
  readonly mod_revision: string
  readonly version?: string
  readonly lease?: string
}

export interface RangeResponse {
  readonly header: Header
  readonly kvs?: readonly KeyValue[]
  readonly more?: boolean
  readonly count?: string
}

export interface TxnResponse {
  readonly header: Header
  readonly succeeded?: boolean
  readonly responses?: readonly Readonly<{
    response_range?: RangeResponse
    response_delete_range?: Readonly<{ deleted?: string }>
  }>[]
}

export interface WatchEvent {
  /** Omitted for a put. */
  readonly type?: 'DELETE'
  readonly kv: KeyValue
  readonly prev_kv?: KeyValue
}

export interface WatchResponse {
  readonly header: Header
  /** Omitted for 0. */
  readonly watch_id?: string
  readonly created?: boolean
  readonly canceled?: boolean
  readonly cancel_reason?: string
  readonly compact_revision?: string
  readonly events?: readonly WatchEvent[]
}

export interface MemberEntry {
  readonly ID: string
  readonly name?: string
  readonly peerURLs?: readonly string[]
  readonly clientURLs?: readonly string[]
  readonly isLearner?: boolean
}

export interface MemberListResponse {
  readonly header: Header
  readonly members?: readonly MemberEntry[]
}

export interface StatusResponse {
  readonly header: Header
  readonly version: string
  readonly dbSize?: string
  readonly dbSizeInUse?: string
  readonly leader?: string
  readonly raftIndex?: string
  readonly raftTerm?: string
  readonly raftAppliedIndex?: string
  readonly errors?: readonly string[]
  readonly downgradeInfo?: Readonly<{ enabled?: boolean; targetVersion?: string }>
  readonly isLearner?: boolean
}

export interface LeasesResponse {
  readonly leases?: readonly Readonly<{ ID: string }>[]
}

export interface TimeToLiveResponse {
  readonly ID: string
  /** -1 = the lease is gone. */
  readonly TTL?: string
  readonly grantedTTL?: string
  readonly keys?: readonly string[]
}

export interface Permission {
  /** Omitted for READ. */
  readonly permType?: 'READ' | 'WRITE' | 'READWRITE'
  readonly key?: string
  readonly range_end?: string
}

export interface SnapshotResponse {
  readonly remaining_bytes?: string
  readonly blob?: string
}
