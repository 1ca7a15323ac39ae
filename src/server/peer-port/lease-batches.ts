/** The leader's responses to a follower's batches of lease requests. */
import { passFailpoint } from '../../base/fault-injection/failpoints.js'
import type { LeaseId } from '../../base/ids.js'
import { serveLeaseBatch } from '../../member/lease/lease-batch.js'
import type { Member } from '../../member/member.js'
import type { KeepAliveResult, TimeToLiveResult } from '../../member/ports.js'
import { LeaseBatchResponse, TtlBatchResponse } from '../../net/peer/calls/leader-calls.js'
import { setTimeout } from '../../platform/timers.js'
import { LeaseKeepAliveResponse, LeaseTimeToLiveResponse } from '../../wire/rpc.js'

type Renewed = Extract<KeepAliveResult, { kind: 'renewed' }>
type Found = Extract<TimeToLiveResult, { kind: 'found' }>

const later = (delayMs: number, work: () => void): void => void setTimeout(work, delayMs)

/** Resolves to an encoded `LeaseBatchResponse`. */
export function renewAll(member: Member, ids: readonly LeaseId[]): Promise<Uint8Array> {
  return new Promise((resolve) => {
    serveLeaseBatch<Renewed>(
      { serve: (id, done) => member.renewLease(id, done), later },
      ids,
      (results) => {
        const leases = results.flatMap((result, at) => {
          if (result === undefined) return []
          const TTL = result.kind === 'renewed' ? result.ttlSeconds : 0
          return [LeaseKeepAliveResponse.create({ ID: ids[at], TTL })]
        })
        resolve(LeaseBatchResponse.encode({ leases }))
      },
    )
  })
}

/** Resolves to an encoded `TtlBatchResponse`. */
export async function readAllTtls(member: Member, ids: readonly LeaseId[]): Promise<Uint8Array> {
  await new Promise<void>((pass) => passFailpoint('beforeLookupWhenForwardLeaseTimeToLive', pass))
  return new Promise((resolve) => {
    serveLeaseBatch<Found>(
      { serve: (id, done) => member.leaseTimeToLive(id, false, done), later },
      ids,
      (results) => {
        const leases = results.flatMap((result, at) => {
          if (result === undefined) return []
          const [TTL, grantedTTL] =
            result.kind === 'found' ? [result.ttlSeconds, result.grantedTtlSeconds] : [-1, 0]
          return [LeaseTimeToLiveResponse.create({ ID: ids[at], TTL, grantedTTL })]
        })
        resolve(TtlBatchResponse.encode({ leases }))
      },
    )
  })
}
