import { errors } from '../../base/errors.js'
import { parseVersion } from '../../core/membership/cluster-version.js'
import type { Calls } from '../calls.js'
import { ClientError } from '../client-error.js'
import { METHODS } from '../methods.js'
import type { StreamMetadata } from '../shared-by-metadata.js'

const STATUS_TIMEOUT_MS = 10_000

/**
 * Before etcd 3.4.25 and 3.5.8, the response to a progress request can overtake events. That fix
 * was completed in 3.4.31 and 3.5.13, which Kubernetes requires too.
 */
export function hasReliableProgress(version: string): boolean {
  const { major = 0, minor = 0, patch = 0, preRelease } = parseVersion(version) ?? {}
  if (major !== 3) return major > 3
  if (minor === 4) return patch >= 31
  if (minor === 5) return patch >= 13
  return minor > 6 || (minor === 6 && preRelease === '')
}

/** Whether a member's progress responses are reliable. Undefined if it did not respond. */
export function checkProgressSupport(
  calls: Calls,
  metadata: StreamMetadata,
  memberId: bigint,
): Promise<boolean | undefined> {
  // Calls are distributed round-robin, so these reach every endpoint.
  const checks = Array.from({ length: Math.max(1, calls.endpointCount) }, async () => {
    const options = { ...metadata, timeoutMs: STATUS_TIMEOUT_MS }
    const { header, version, storageVersion } = await calls.unary(METHODS.status, {}, options)
    if (header?.memberId === memberId) return hasReliableProgress(version)
    // A load balancer may never pick that member. But no member is older than the storage version,
    // so that version can decide too.
    if (hasReliableProgress(storageVersion)) return true
    throw new Error('another member responded')
  })
  // Early releases of etcd 3.6 report their status only to root. No version with unreliable
  // progress responses denies the request, so a denial means that they are reliable.
  const isDenied = ({ message }: Error): boolean => message === errors.PERMISSION_DENIED.message
  return Promise.any(checks).catch((all: AggregateError) => all.errors.every(isDenied) || undefined)
}

/**
 * Like `checkProgressSupport`, for a gRPC proxy. etcd's proxies ignore a progress request or crash
 * on it, and are recognized by their lack of RangeStream. This project's proxy may use any member,
 * so the cluster's storage version decides.
 */
export async function checkProxyProgressSupport(
  calls: Calls,
  metadata: StreamMetadata,
): Promise<boolean | undefined> {
  const options = { ...metadata, timeoutMs: STATUS_TIMEOUT_MS }
  const probes = Array.from({ length: Math.max(1, calls.endpointCount) }, () => {
    const stream = calls.stream(METHODS.rangeStream, options)
    void stream.send({}).then(() => stream.end(), ClientError.from)
    return stream.responses.next().then(stream.cancel, (error) => ClientError.from(error).code)
  })
  const codes = await Promise.all(probes)
  if (codes.includes('UNIMPLEMENTED')) return false
  if (codes.some((code) => code !== 'EMPTY_KEY')) return undefined
  const status = await calls.unary(METHODS.status, {}, options).catch(() => undefined)
  return status && hasReliableProgress(status.storageVersion)
}
