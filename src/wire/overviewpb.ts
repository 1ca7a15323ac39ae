/** overviewpb (proto3): proto/etcd/server/overviewpb/overview.proto. */
import type { MemberId } from '../base/ids.js'
import {
  bool,
  bytes,
  counter,
  type Decoded,
  define,
  enumeration,
  id,
  int32,
  message,
  repeated,
  string,
  uint32,
} from './codec.js'

export const OUTCOMES = ['ANSWERED', 'UNREACHABLE', 'NOT_OFFERED', 'NOT_SHARED'] as const

export const HistoryRequest = define('overviewpb.HistoryRequest', {
  /** 0 = the member that receives the request. */
  memberId: id<MemberId>(1),
})

/** Samples are in the order of time, the newest last; -1 = not known at that moment. */
export const HistoryResponse = define('overviewpb.HistoryResponse', {
  outcome: enumeration(1, OUTCOMES),
  intervalMs: uint32(2),
  ageMs: uint32(3),
  requests: repeated(int32(4)),
  writeMicros: repeated(int32(5)),
  rangeMicros: repeated(int32(6)),
  fsyncMicros: repeated(int32(7)),
  roundTripMicros: repeated(int32(8)),
  storeKibibytes: repeated(int32(9)),
  watchers: repeated(int32(10)),
  leases: repeated(int32(11)),
  memoryKibibytes: repeated(int32(12)),
})
export type HistoryResponse = Decoded<typeof HistoryResponse>

export const RevisionsRequest = define('overviewpb.RevisionsRequest', {
  /** 0 = the member that receives the request. */
  memberId: id<MemberId>(1),
})

export const RevisionMark = define('overviewpb.RevisionMark', {
  /** Up to a second too small, and never too large. */
  ageMs: counter(1),
  revision: counter(2),
})
export type RevisionMark = Decoded<typeof RevisionMark>

export const RevisionsResponse = define('overviewpb.RevisionsResponse', {
  outcome: enumeration(1, OUTCOMES),
  /** The oldest first. */
  marks: repeated(message(2, () => RevisionMark)),
})

export const SpaceRequest = define('overviewpb.SpaceRequest', {
  prefix: bytes(1),
  /** `next` of the previous response; empty in the first request. */
  from: bytes(2),
})

export const SpacePart = define('overviewpb.SpacePart', {
  prefix: bytes(1),
  keys: counter(2),
  bytes: counter(3),
})
export type SpacePart = Decoded<typeof SpacePart>

export const SpaceResponse = define('overviewpb.SpaceResponse', {
  parts: repeated(message(1, () => SpacePart)),
  /** Empty in the last response. */
  next: bytes(2),
})

export const SlowRequestsRequest = define('overviewpb.SlowRequestsRequest', {
  /** 0 = the member that receives the request. */
  memberId: id<MemberId>(1),
})

export const SlowRequest = define('overviewpb.SlowRequest', {
  type: string(1),
  key: bytes(2),
  rangeEnd: bytes(3),
  /** Whether the key was truncated. */
  cut: bool(4),
  /** Number of operations in a transaction, including its comparisons. */
  operations: uint32(5),
  tookMicros: counter(6),
  ageMs: counter(7),
  failed: bool(8),
})
export type SlowRequest = Decoded<typeof SlowRequest>

export const SlowRequestsResponse = define('overviewpb.SlowRequestsResponse', {
  outcome: enumeration(1, OUTCOMES),
  /** The slowest first. */
  requests: repeated(message(2, () => SlowRequest)),
})

export const MetricsRequest = define('overviewpb.MetricsRequest', {
  /** 0 = the member that receives the request. */
  memberId: id<MemberId>(1),
})

export const MetricsResponse = define('overviewpb.MetricsResponse', {
  outcome: enumeration(1, OUTCOMES),
  /** In the Prometheus text format. */
  text: string(2),
  /** The member's wall clock. */
  timeMs: counter(3),
})
export type MetricsResponse = Decoded<typeof MetricsResponse>
