import type { TLSSocket } from 'node:tls'
import type { Certificate } from './certificate.js'
import { type AllowedNames, nameProblem, namesOf } from './certificate-names.js'
import { type PathOutcome, timeProblem, verifyPath } from './certificate-path.js'
import { ALERT, type Alert } from './handshake-alert.js'
import { presentedChain } from './peer-chain.js'
import type { RevocationList } from './revocation-list.js'
import type { Trust } from './trusted-cas.js'

/** Why a client is rejected: etcd's log message, and the TLS alert that the client receives. */
export interface VerificationFailure {
  readonly reason: string
  readonly alert: Alert
}

const ALERTS = {
  'unknown-authority': ALERT.unknownCa,
  expired: ALERT.certificateExpired,
  invalid: ALERT.badCertificate,
} as const

/** What an open connection needs to know of its verified chain. */
interface VerifiedClient {
  readonly commonNames: readonly string[]
  readonly firstToExpire: Pick<Certificate, 'notBeforeMs' | 'notAfterMs'>
}
const verifiedClients = new WeakMap<TLSSocket, VerifiedClient>()

/** The common names in a client's verified chain, leaf first; empty if it has none. */
export const verifiedCommonNames = (socket: TLSSocket): readonly string[] =>
  verifiedClients.get(socket)?.commonNames ?? []

interface ClientRules extends AllowedNames {
  /** The trusted CAs for the next handshake. */
  readonly trust: () => Trust
  readonly revocationList: RevocationList | undefined
}

/** Verifies client certificates. Every client must present one. */
export class ClientVerifier {
  readonly #rules: ClientRules

  constructor(rules: ClientRules) {
    this.#rules = rules
  }

  /**
   * Why this client is rejected, or `undefined`. The handshake must be complete, on a server with
   * `requestCert` and without `rejectUnauthorized`.
   */
  verify(socket: TLSSocket): VerificationFailure | undefined {
    const names = namesOf(socket.getPeerCertificate())
    if (names === undefined) {
      const isTls13 = socket.getProtocol() === 'TLSv1.3'
      const alert = isTls13 ? ALERT.certificateRequired : ALERT.handshakeFailure
      return { reason: "tls: client didn't provide a certificate", alert }
    }
    const outcome = this.#verifyChain(socket)
    if (outcome.kind !== 'valid') return { reason: outcome.reason, alert: ALERTS[outcome.kind] }
    const badName = nameProblem(names, this.#rules)
    if (badName !== undefined) return { reason: badName, alert: ALERT.badCertificate }
    const reason = this.#rules.revocationList?.problem(presentedChain(socket))
    return reason === undefined ? undefined : { reason, alert: ALERT.certificateRevoked }
  }

  /**
   * Why a client that connected at `sinceMs` must be disconnected: a certificate in its chain has
   * since expired or been revoked, or its CA is no longer trusted.
   */
  reverify(socket: TLSSocket, sinceMs: number): string | undefined {
    const verified = verifiedClients.get(socket)
    if (verified === undefined) return undefined
    const hasExpired = timeProblem(verified.firstToExpire, Date.now()) !== undefined
    if (hasExpired || this.#rules.trust().sinceMs > sinceMs) {
      const outcome = this.#verifyChain(socket)
      if (outcome.kind !== 'valid') return outcome.reason
    }
    return this.#rules.revocationList?.problem(presentedChain(socket))
  }

  #verifyChain(socket: TLSSocket): PathOutcome {
    const anchors = this.#rules.trust().parsed
    const outcome = verifyPath(presentedChain(socket), {
      anchors,
      usage: 'client',
      nowMs: Date.now(),
    })
    // This replaces OpenSSL's verdict for everything that serves the connection.
    socket.authorized = outcome.kind === 'valid'
    if (outcome.kind !== 'valid') return outcome
    const { chain } = outcome
    const { notBeforeMs, notAfterMs } = chain.reduce((a, b) =>
      b.notAfterMs < a.notAfterMs ? b : a,
    )
    const commonNames = chain.map(({ commonName }) => commonName)
    verifiedClients.set(socket, { commonNames, firstToExpire: { notBeforeMs, notAfterMs } })
    return outcome
  }
}
