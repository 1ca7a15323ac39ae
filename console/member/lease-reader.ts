import type { MemberClient } from './member-client.js'
import type { TimeToLiveResponse } from './messages.js'

/** Reads a lease's remaining TTL; undefined = the lease has expired or was revoked. */
export async function readLease(
  calls: MemberClient,
  request: Readonly<{ ID: string; keys?: boolean }>,
  signal?: AbortSignal,
): Promise<TimeToLiveResponse | undefined> {
  const lease = await calls.call<TimeToLiveResponse>('lease/timetolive', request, signal)
  return Number(lease.TTL ?? 0) < 0 ? undefined : lease
}

/** Sends one keep-alive. False = the lease has expired or was revoked. */
export async function renewLease(
  calls: MemberClient,
  ID: string,
  signal: AbortSignal,
): Promise<boolean> {
  for await (const { TTL } of calls.stream<{ TTL?: string }>('lease/keepalive', { ID }, signal))
    return Number(TTL ?? 0) > 0
  throw new Error('The member did not confirm the renewal. Try again.')
}
