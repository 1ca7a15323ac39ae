/** capturepb (proto3): proto/etcd/server/capturepb/capture.proto. */
import type { LeaseId, Revision } from '../base/ids.js'
import {
  bool,
  bytes,
  counter,
  type Decoded,
  define,
  type Encodable,
  message,
  repeated,
  signedCounter,
  signedId,
  string,
  uint32,
} from './codec.js'

export const CallsRequest = define('capturepb.CallsRequest', {})

/** One call with its response, or one step of a call with a request stream. */
export const CapturedCall = define('capturepb.CapturedCall', {
  atMicros: counter(1),
  method: string(2),
  client: uint32(3),
  /** 0 = the call has one request. */
  stream: uint32(4),
  /** Values are replaced by their lengths; empty where the request may hold secrets. */
  request: bytes(5),
  requestBytes: uint32(6),
  ended: bool(7),
  tookMicros: counter(8),
  status: uint32(9),
  revision: signedCounter<Revision>(10),
  succeeded: bool(11),
  lease: signedId<LeaseId>(12),
})
export type CapturedCall = Decoded<typeof CapturedCall>
export type CapturedCallInit = Encodable<typeof CapturedCall>

export const CallsResponse = define('capturepb.CallsResponse', {
  calls: repeated(message(1, () => CapturedCall)),
  lost: counter(2),
})
export type CallsResponse = Decoded<typeof CallsResponse>
