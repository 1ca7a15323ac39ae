import { joinHostPort } from '../../base/net/host-port.js'
import { unmapIpv4 } from '../../base/net/unmap-ipv4.js'
import type { Log } from '../../ports/log.js'
import { type CertificateNames, namesOf } from './certificate-names.js'
import { HUNG_UP } from './handshake-error.js'
import type { Rejection } from './secure-server.js'

/** Minimum interval between log lines for the same address and reason, ms. */
const LOG_INTERVAL_MS = 60_000
/** Number of entries to remember. Beyond it, the oldest is evicted and may be logged again. */
const CALLERS_MAX = 1000

/** A rejected connection, as plain data that can be sent between threads. */
export interface RejectedCaller extends Omit<Rejection, 'socket'> {
  /** The TLS server name (SNI) that the client sent, if known. */
  readonly serverName?: string
  /** The names in the client's certificate. */
  readonly names?: CertificateNames | undefined
}

/** Extracts the log fields of a rejection while its socket still exists. */
export function rejectedCaller({ socket, address, port, reason }: Rejection): RejectedCaller {
  const { servername } = socket
  const names = namesOf(socket.getPeerCertificate() ?? {})
  return {
    address,
    port,
    reason,
    names,
    serverName: typeof servername === 'string' ? servername : '',
  }
}

/** Logs rejected connections, at most once per minute for each address and reason. */
export class RejectionLog {
  readonly #log: Log
  readonly #message: string
  readonly #nowMs: () => number
  /** When each address and reason was last logged, oldest first. */
  readonly #loggedAt = new Map<string, number>()

  constructor(log: Log, side: 'client' | 'peer', nowMs: () => number = () => performance.now()) {
    this.#log = log
    this.#message = `rejected connection on ${side} endpoint`
    this.#nowMs = nowMs
  }

  add({ address, port, reason, serverName = '', names }: RejectedCaller): void {
    // A connection that closes immediately is a port probe, which etcd logs at debug level.
    if (reason === HUNG_UP && !this.#log.isDebugEnabled) return
    if (
      reason !== HUNG_UP &&
      this.#isSuppressed(`${address} ${reason.replace(/current time \S+/, '')}`)
    )
      return
    const certificate =
      names === undefined ? {} : { 'ip-addresses': names.ipAddresses, 'dns-names': names.dnsNames }
    const caller = joinHostPort(unmapIpv4(address), port)
    this.#log[reason === HUNG_UP ? 'debug' : 'warn'](this.#message, {
      'remote-addr': caller,
      'server-name': serverName,
      ...certificate,
      error: reason,
    })
  }

  #isSuppressed(key: string): boolean {
    const nowMs = this.#nowMs()
    const before = this.#loggedAt.get(key)
    if (before !== undefined && nowMs - before < LOG_INTERVAL_MS) return true
    this.#loggedAt.delete(key)
    this.#loggedAt.set(key, nowMs)
    const [oldest] = this.#loggedAt.keys()
    if (this.#loggedAt.size > CALLERS_MAX && oldest !== undefined) this.#loggedAt.delete(oldest)
    return false
  }
}
