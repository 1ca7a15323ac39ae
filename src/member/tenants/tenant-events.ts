import type { TombstoneRun } from '../../core/mvcc/rows.js'
import { deleteEvent, type StoreEvent, type StoreEvents } from '../../core/mvcc/store-event.js'
import type { TenantAccounts } from './tenant-accounts.js'

/**
 * The events of an entry from sub revision `fromSub` on, which must not be within a bulk deletion.
 * The keys of bulk deletions that belong to no tenant are left out.
 */
export const tenantEvents = (
  events: StoreEvents,
  accounts: TenantAccounts,
  fromSub: number,
): Iterable<StoreEvent> =>
  events.parts === undefined && fromSub === 0
    ? events
    : eventsOfParts(events.parts ?? events, accounts, fromSub)

function* eventsOfParts(
  parts: Iterable<StoreEvent | TombstoneRun>,
  accounts: TenantAccounts,
  fromSub: number,
): Generator<StoreEvent> {
  const outermost = accounts.all.filter(({ parent }) => parent === undefined)
  for (const part of parts) {
    if (part.sub < fromSub) continue
    if (!('keys' in part)) {
      yield part
      continue
    }
    const { main, sub, keys } = part
    for (const { start } of outermost) {
      for (let at = firstFrom(keys, start); keys[at]?.startsWith(start); at++)
        yield deleteEvent(keys[at] as string, { main, sub: sub + at })
    }
  }
}

/** The position of the first of the sorted keys that is not below `start`. */
function firstFrom(keys: readonly string[], start: string): number {
  let low = 0
  let high = keys.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((keys[middle] as string) < start) low = middle + 1
    else high = middle
  }
  return low
}
