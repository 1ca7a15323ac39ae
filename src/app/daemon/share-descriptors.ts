import { openFilesMax } from '../../platform/open-files.js'
import type { Log } from '../../ports/log.js'
import { ConnectionLimit } from './connection-limit.js'

/**
 * Descriptors that clients never get, as in etcd: for the WAL, the backend, snapshots, peers, and
 * the threads that hash passwords or write a backup. Client threads reserve theirs in addition.
 */
const RESERVED = 150
/** How many of those are for the connections of other members, each of which has about eight. */
const PEERS_MIN = 64
/** Where there is plenty, members get one part in so many. */
const PEERS_PARTS = 8
/** So that the figures can be had while clients wait. */
const METRICS = 8

/** How many connections each kind of port may have; undefined = as many as come. */
export interface ConnectionLimits {
  readonly clients: ConnectionLimit | undefined
  readonly metrics: ConnectionLimit | undefined
  readonly peers: ConnectionLimit | undefined
}

/** Shares out what this process may open. Throws when that is too little to run on. */
export function shareDescriptors(log: Log, filesMax = openFilesMax()): ConnectionLimits {
  if (filesMax === undefined) return { clients: undefined, metrics: undefined, peers: undefined }
  if (filesMax <= RESERVED) {
    throw new Error(
      'file descriptor limit of etcd process is too low; please set higher: ' +
        `${filesMax} files may be open, more than ${RESERVED} are needed`,
    )
  }
  const peers = Math.max(PEERS_MIN, Math.floor(filesMax / PEERS_PARTS))
  const clients = Math.max(1, filesMax - RESERVED - (peers - PEERS_MIN))
  return {
    clients: new ConnectionLimit(clients, log),
    metrics: new ConnectionLimit(METRICS, log),
    peers: new ConnectionLimit(peers, log),
  }
}
