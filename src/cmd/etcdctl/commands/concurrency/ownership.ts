import { bytesFromText } from '../../../../base/bytes/byte-text.js'
import { CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import type { EtcdClient } from '../../../../client/client.js'
import { ClientError } from '../../../../client/client-error.js'
import {
  type AcquireOptions,
  type AcquireRequest,
  LockOwnership,
} from '../../../../client/concurrency/lock-ownership.js'
import { Lease } from '../../../../client/lease/lease.js'
import { monotonicMs } from '../../../../platform/timers.js'
import { aborted } from '../../session/signals.js'

/** Timeout of a single call. */
const CALL_MS = 5000

const BUSY_TEXT = 'the lock is held by another client, and --timeout has passed'

interface OwnershipRequest {
  readonly name: string
  readonly value: string
  readonly ttlSeconds: number
  /** The error message if the lease expires before ownership is acquired. */
  readonly expired: string
  /** How long to wait for another holder; 0 = not at all. Default: no limit. */
  readonly timeoutMs?: number | undefined
  /** Aborted by SIGINT or SIGTERM. */
  readonly ended: AbortSignal
}

/** Ownership of a lock or an election, held while a command runs. */
interface HeldOwnership {
  readonly key: Uint8Array
  /** Aborted when the lease expires or the key is deleted. Another client may then be the owner. */
  readonly lost: AbortSignal
  /** Resolves to true when ownership is lost, or to false when a signal stops the command. */
  readonly isLost: () => Promise<boolean>
  readonly release: () => Promise<void>
}

/** Even a short wait leaves the cluster the usual time to respond. */
const callTimeoutBefore = (untilMs: number): number => Math.max(CALL_MS, untilMs - monotonicMs())

/**
 * Resolves to undefined if another client still has the ownership at `untilMs`. A first attempt
 * that does not wait tells that apart from an unreachable cluster, which is an error.
 */
async function acquireUntil(
  client: EtcdClient,
  request: AcquireRequest,
  options: AcquireOptions,
  untilMs: number,
): Promise<LockOwnership | undefined> {
  if (untilMs === Number.POSITIVE_INFINITY) return LockOwnership.acquire(client, request, options)
  const once = { ...options, timeoutMs: callTimeoutBefore(untilMs) }
  const free = await LockOwnership.acquire(client, { ...request, isNonBlocking: true }, once)
  const timeoutMs = untilMs - monotonicMs()
  if (free !== undefined || timeoutMs <= 0) return free
  return LockOwnership.acquire(client, request, { ...options, timeoutMs }).catch((error) => {
    if (ClientError.from(error).code === 'DEADLINE_EXCEEDED') return undefined
    throw error
  })
}

/** Waits for ownership. A signal cancels the wait and fails the command. */
export async function acquireOwnership(
  client: EtcdClient,
  wanted: OwnershipRequest,
): Promise<HeldOwnership> {
  const { ttlSeconds, expired, ended, timeoutMs = Number.POSITIVE_INFINITY } = wanted
  const untilMs = monotonicMs() + timeoutMs
  const granting = wanted.timeoutMs === undefined ? {} : { timeoutMs: callTimeoutBefore(untilMs) }
  const lease = await Lease.grant(client, ttlSeconds, granting)
  const name = bytesFromText(wanted.name)
  const value = bytesFromText(wanted.value)
  const release = (): Promise<void> => lease.revoke({ timeoutMs: CALL_MS })
  try {
    const request = { name, value, callTimeoutMs: CALL_MS }
    const ownership = await acquireUntil(client, request, { lease, signal: ended }, untilMs)
    if (ownership === undefined) throw new CommandFailure(BUSY_TEXT, EXIT.lockBusy)
    const { waiterKey, lost } = ownership
    const isLost = async (): Promise<boolean> => {
      await Promise.race([aborted(ended), aborted(lost)])
      return !ended.aborted
    }
    return { key: waiterKey.key, lost, isLost, release }
  } catch (error) {
    const isExpired = lease.lost.aborted
    // If the lease cannot be revoked, it expires.
    await release().catch(() => undefined)
    if (ended.aborted) throw new CommandFailure('context canceled', EXIT.error, error)
    throw isExpired ? new CommandFailure(expired, EXIT.error, error) : error
  }
}
