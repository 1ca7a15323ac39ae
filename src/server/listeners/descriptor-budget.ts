import { openFilesMax } from '../../platform/process/open-files.js'
import type { Log } from '../../ports/log.js'
import { ConnectionLimit } from './connection-limit.js'

/**
 * Descriptors that clients never get, as in etcd: for the WAL, the backend, snapshots, peers, and
 * the threads that hash passwords or write a backup. Client threads reserve theirs in addition.
 */
const RESERVED = 150
/** How many of the reserved descriptors are for peer connections. Each peer uses about eight. */
const PEERS_MIN = 64
/** With a high limit, peers get the limit divided by this number. */
const PEERS_DIVISOR = 8
/** Reserved so that metrics can be scraped while clients wait. */
const METRICS = 8

/** The connection limit of each kind of port; undefined means unlimited. */
export interface ConnectionLimits {
  readonly clients: ConnectionLimit | undefined
  readonly metrics: ConnectionLimit | undefined
  readonly peers: ConnectionLimit | undefined
}

/** Divides the open-file limit among the ports. Throws if the limit is too low to run. */
export function allocateDescriptors(log: Log, filesMax = openFilesMax()): ConnectionLimits {
  if (filesMax === undefined) return { clients: undefined, metrics: undefined, peers: undefined }
  if (filesMax <= RESERVED) {
    throw new Error(
      'file descriptor limit of etcd process is too low; please set higher: ' +
        `${filesMax} files may be open, more than ${RESERVED} are needed`,
    )
  }
  const peers = Math.max(PEERS_MIN, Math.floor(filesMax / PEERS_DIVISOR))
  const clients = Math.max(1, filesMax - RESERVED - (peers - PEERS_MIN))
  return {
    clients: new ConnectionLimit(clients, log),
    metrics: new ConnectionLimit(METRICS, log),
    peers: new ConnectionLimit(peers, log),
  }
}
