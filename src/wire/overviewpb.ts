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
  /** Always true. Without it, the etcdctl of 2.0.0 takes no mark as an upper bound. */
  linearizable: bool(3),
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

export const ClientsRequest = define('overviewpb.ClientsRequest', {
  /** 0 = the member that receives the request. */
  memberId: id<MemberId>(1),
  /** 0 = as many as a member lists. */
  limit: uint32(2),
})

export const ClientCertificate = define('overviewpb.ClientCertificate', {
  subject: string(1),
  issuer: string(2),
  serial: string(3),
  notAfterMs: counter(4),
  /** SHA-256 of the public key of each CA in the verified chain. */
  issuerKeys: repeated(string(5)),
})
export type ClientCertificate = Decoded<typeof ClientCertificate>

export const Client = define('overviewpb.Client', {
  host: string(1),
  user: string(2),
  library: string(3),
  certificate: message(4, () => ClientCertificate),
  address: string(5),
  connections: uint32(6),
  ageMs: counter(7),
  /** 0 while a connection is open. */
  goneMs: counter(8),
  calls: counter(9),
  writes: counter(10),
  readBytes: counter(11),
  writtenBytes: counter(12),
  watches: uint32(13),
  keepAliveStreams: uint32(14),
})
export type Client = Decoded<typeof Client>

export const ClientThrottle = define('overviewpb.ClientThrottle', {
  user: string(1),
  host: string(2),
  callsPerSecond: uint32(3),
  leftMs: counter(4),
  waitingCalls: uint32(5),
})
export type ClientThrottle = Decoded<typeof ClientThrottle>

export const ClientsResponse = define('overviewpb.ClientsResponse', {
  outcome: enumeration(1, OUTCOMES),
  /** The busiest first. */
  clients: repeated(message(2, () => Client)),
  /** The period that the calls and bytes cover. */
  windowMs: counter(3),
  /** Every client that was seen less than this long ago is listed. */
  completeMs: counter(4),
  dropped: counter(5),
  throttles: repeated(message(6, () => ClientThrottle)),
})
export type ClientsResponse = Decoded<typeof ClientsResponse>

export const ThrottleRequest = define('overviewpb.ThrottleRequest', {
  memberId: id<MemberId>(1),
  user: string(2),
  host: string(3),
  callsPerSecond: uint32(4),
  /** 0 lifts the throttle. */
  durationMs: counter(5),
})
export type ThrottleRequest = Decoded<typeof ThrottleRequest>

export const ThrottleResponse = define('overviewpb.ThrottleResponse', {
  outcome: enumeration(1, OUTCOMES),
  throttles: repeated(message(2, () => ClientThrottle)),
  /** Whether the member has seen the client or, when lifting, had throttled it. */
  matched: bool(3),
})
export type ThrottleResponse = Decoded<typeof ThrottleResponse>

export const SettingsRequest = define('overviewpb.SettingsRequest', {
  /** 0 = the member that receives the request. */
  memberId: id<MemberId>(1),
})

export const Setting = define('overviewpb.Setting', { name: string(1), value: string(2) })
export type Setting = Decoded<typeof Setting>

export const SettingsResponse = define('overviewpb.SettingsResponse', {
  outcome: enumeration(1, OUTCOMES),
  settings: repeated(message(2, () => Setting)),
})
