import { requestOptions, warnOnce } from '../arguments/options.js'
import { invalid, toInteger } from '../arguments/values.js'
import { Lease } from '../lease/lease.js'
import type { AcquireOptions } from './lock-ownership.js'

/** Checks the options of a lock or a campaign. Throws a TypeError if one is malformed. */
export function acquireOptions(call: string, options: AcquireOptions): AcquireOptions {
  const waiting = requestOptions(call, options, {}, ['ttlSeconds', 'lease'])
  const ttlSeconds = options.ttlSeconds ?? undefined
  const lease = options.lease ?? undefined
  if (lease === undefined) {
    if (ttlSeconds === undefined) return waiting
    return { ...waiting, ttlSeconds: toInteger(ttlSeconds, `${call}: ttlSeconds`, 0) }
  }
  if (!(lease instanceof Lease))
    throw invalid(`${call}: lease`, 'the result of await client.lease(seconds)', lease)
  if (ttlSeconds !== undefined) warnOnce(`${call}: ttlSeconds is ignored because a lease is given`)
  return { ...waiting, lease }
}
