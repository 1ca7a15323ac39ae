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
      for (let at = keys.lowerBound(start); ; at++) {
        const key = keys.keyAt(at)
        if (key === undefined || !key.startsWith(start)) break
        yield deleteEvent(key, { main, sub: sub + at })
      }
    }
  }
}
