import { joinHostPort } from '../../base/host-port.js'
import { plainAddress } from '../../base/plain-address.js'
import { type CertificateNames, namesOf } from '../../platform/certificate-names.js'
import { HUNG_UP } from '../../platform/handshake-error.js'
import type { Rejection } from '../../platform/secure-server.js'
import type { Log } from '../../ports/log.js'

/** How long one caller's reason is not logged again, ms. */
const QUIET_MS = 60_000
/** Callers that are remembered; behind them the oldest is forgotten, and may be logged again. */
const CALLERS_MAX = 1000

/** Who was turned away, as plain data that another thread may send. */
export interface RejectedCaller extends Omit<Rejection, 'socket'> {
  /** As the client called this server; default not known. */
  readonly serverName?: string
  /** Of the certificate that it showed. */
  readonly names?: CertificateNames | undefined
}

/** What the log says of a rejection, while its socket is there. */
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

/** Says who was turned away at a TLS port and why, once a caller, reason and minute. */
export class RejectionLog {
  readonly #log: Log
  readonly #message: string
  readonly #nowMs: () => number
  /** When a caller's reason was logged last, the oldest first. */
  readonly #told = new Map<string, number>()

  constructor(log: Log, side: 'client' | 'peer', nowMs: () => number = () => performance.now()) {
    this.#log = log
    this.#message = `rejected connection on ${side} endpoint`
    this.#nowMs = nowMs
  }

  add({ address, port, reason, serverName = '', names }: RejectedCaller): void {
    // A caller that closes at once is a probe of the port. etcd has that at its debug level.
    if (reason === HUNG_UP && !this.#log.isDebugEnabled) return
    if (reason !== HUNG_UP && this.#isTold(`${address} ${reason.replace(/current time \S+/, '')}`))
      return
    const certificate =
      names === undefined ? {} : { 'ip-addresses': names.ipAddresses, 'dns-names': names.dnsNames }
    const caller = joinHostPort(plainAddress(address), port)
    this.#log[reason === HUNG_UP ? 'debug' : 'warn'](this.#message, {
      'remote-addr': caller,
      'server-name': serverName,
      ...certificate,
      error: reason,
    })
  }

  #isTold(key: string): boolean {
    const nowMs = this.#nowMs()
    const before = this.#told.get(key)
    if (before !== undefined && nowMs - before < QUIET_MS) return true
    this.#told.delete(key)
    this.#told.set(key, nowMs)
    const [oldest] = this.#told.keys()
    if (this.#told.size > CALLERS_MAX && oldest !== undefined) this.#told.delete(oldest)
    return false
  }
}
