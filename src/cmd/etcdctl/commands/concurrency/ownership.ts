import { bytesFromText } from '../../../../base/bytes/byte-text.js'
import { CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import type { EtcdClient } from '../../../../client/client.js'
import { LockOwnership } from '../../../../client/concurrency/lock-ownership.js'
import { Lease } from '../../../../client/lease/lease.js'
import { aborted } from '../../session/signals.js'

/** Timeout of a single call. The wait for ownership itself is unlimited. */
const CALL_MS = 5000

interface OwnershipRequest {
  readonly name: string
  readonly value: string
  readonly ttlSeconds: number
  /** The error message if the lease expires before ownership is acquired. */
  readonly expired: string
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

/** Waits for ownership. A signal cancels the wait and fails the command. */
export async function acquireOwnership(
  client: EtcdClient,
  wanted: OwnershipRequest,
): Promise<HeldOwnership> {
  const { ttlSeconds, expired, ended } = wanted
  const lease = await Lease.grant(client, ttlSeconds, {})
  const name = bytesFromText(wanted.name)
  const value = bytesFromText(wanted.value)
  const release = (): Promise<void> => lease.revoke({ timeoutMs: CALL_MS })
  try {
    const place = { name, value, callTimeoutMs: CALL_MS }
    const turn = await LockOwnership.acquire(client, place, { lease, signal: ended })
    if (turn === undefined) throw new CommandFailure(expired)
    const isLost = async (): Promise<boolean> => {
      await Promise.race([aborted(ended), aborted(turn.lost)])
      return !ended.aborted
    }
    return { key: turn.waiterKey.key, lost: turn.lost, isLost, release }
  } catch (error) {
    const isExpired = lease.lost.aborted
    // If the lease cannot be revoked, it expires.
    await release().catch(() => undefined)
    if (ended.aborted) throw new CommandFailure('context canceled', EXIT.error, error)
    throw isExpired ? new CommandFailure(expired, EXIT.error, error) : error
  }
}
