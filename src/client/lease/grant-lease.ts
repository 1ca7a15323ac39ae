import { randomBytes } from 'node:crypto'
import { errors } from '../../base/errors.js'
import { type LeaseId, leaseId } from '../../base/ids.js'
import type { CallOptions } from '../calls.js'
import type { EtcdClient } from '../client.js'
import { ClientError } from '../client-error.js'
import { METHODS } from '../methods.js'
import { leaseNowMs } from './lease-clock.js'

export interface GrantedLease {
  readonly id: LeaseId
  /** The earliest time at which the lease can expire, on the clock of `leaseNowMs`. */
  readonly expiresAtMs: number
}

/** A positive 63-bit id with 16 hex digits, like most ids that servers assign. */
const randomLeaseId = (): LeaseId => leaseId((randomBytes(8).readBigUInt64BE() >> 1n) | (1n << 60n))

/**
 * Grants exactly one lease, even if the request is retried. The client chooses the id, so a retry
 * whose earlier attempt was applied finds that lease instead of creating a second one.
 */
export async function grantLease(
  client: Pick<EtcdClient, 'call'>,
  ttlSeconds: number,
  options: Pick<CallOptions, 'signal' | 'timeoutMs'>,
): Promise<GrantedLease> {
  const id = randomLeaseId()
  let sentMs = leaseNowMs()
  const onSent = (): void => {
    sentMs = leaseNowMs()
  }
  const retried = { ...options, onSent, isIdempotent: true }
  const { TTL } = await client
    .call(METHODS.leaseGrant, { ID: id, TTL: ttlSeconds }, retried)
    .catch((error: unknown) => {
      if (ClientError.from(error).message !== errors.LEASE_EXISTS.message) throw error
      return client.call(METHODS.leaseTimeToLive, { ID: id }, retried)
    })
  return { id, expiresAtMs: sentMs + TTL * 1000 }
}
