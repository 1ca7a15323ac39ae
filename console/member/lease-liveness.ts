import { CallFailure, type MemberClient } from './member-client.js'
import type { TimeToLiveResponse } from './messages.js'

/** Browsers open six connections per host. */
const CONCURRENT_CHECKS = 4

/** Whether a write failed because its lease has expired or was revoked. */
export const isLeaseNotFound = (error: unknown): boolean =>
  error instanceof CallFailure && error.message.endsWith('requested lease not found')

/** The leases among `ids` that have expired or were revoked. Takes one request per distinct id. */
export async function expiredLeases(
  calls: MemberClient,
  ids: Iterable<string>,
  signal?: AbortSignal,
): Promise<Set<string>> {
  const expired = new Set<string>()
  const unchecked = new Set(ids).values()
  const check = async (): Promise<void> => {
    for (const ID of unchecked) {
      const { TTL } = await calls.call<TimeToLiveResponse>('lease/timetolive', { ID }, signal)
      if (Number(TTL ?? 0) < 0) expired.add(ID)
    }
  }
  await Promise.all(Array.from({ length: CONCURRENT_CHECKS }, check))
  return expired
}
