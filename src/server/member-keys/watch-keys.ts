import type { Metrics } from '../../api/ops/metrics.js'
import { idToHex } from '../../base/ids.js'
import type { PeerTransport } from '../../net/peer/peer-transport.js'
import type { Closers } from '../lifecycle/closers.js'
import type { ServerTimers } from '../lifecycle/server-timers.js'
import { KeyRegistration, type KeyRegistrationOptions } from './key-registration.js'
import type { KeyRoutes } from './key-routes.js'

/** The default heartbeat interval, so that both share a timer. */
const CHECK_INTERVAL_MS = 100
/**
 * Checks after the last change of the record at which streams without keys end. By the first, the
 * peers have applied the change too. By the second, they have ended their own outgoing streams.
 */
const OUTGOING_CHECK = 10
const INCOMING_CHECK = 50
const KEYLESS = 'etcd_network_member_without_key'

interface KeyParts extends KeyRegistrationOptions {
  readonly transport: PeerTransport
  readonly timers: ServerTimers
  readonly closers: Closers
  readonly metrics: Metrics
}

/** Follows the key record of a running member: saves it, completes it, and enforces changes. */
export function watchKeys(parts: KeyParts): KeyRoutes {
  const { closers, gate, metrics, timers, transport } = parts
  const registration = new KeyRegistration(parts)
  closers.add('key registration', () => registration.stop())
  let checksSinceChange = Number.POSITIVE_INFINITY
  timers.every(CHECK_INTERVAL_MS, () => {
    checksSinceChange = gate.record.maybeSave() ? 0 : checksSinceChange + 1
    if (checksSinceChange === OUTGOING_CHECK) transport.checkKeys('outgoing')
    if (checksSinceChange === INCOMING_CHECK) transport.checkKeys('incoming')
    registration.tick()
  })
  metrics.onScrape(() => {
    metrics.clear(KEYLESS)
    for (const { id } of registration.keyless) metrics.set(KEYLESS, 1, { Member: idToHex(id) })
  })
  return { gate, registration }
}
