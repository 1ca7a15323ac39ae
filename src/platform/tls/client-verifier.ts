import type { TLSSocket } from 'node:tls'
import type { ClientCertificate } from '../../wire/overviewpb.js'
import { type Certificate, keyDigestOf } from './certificate.js'
import {
  type AllowedNames,
  distinguishedName,
  hasAllowlist,
  nameProblem,
  namesOf,
} from './certificate-names.js'
import { timeProblem, verifyPath } from './certificate-path.js'
import { ALERT, type Alert } from './handshake-alert.js'
import { linkedChain, presentedChain, presentedChainLeaks } from './peer-chain.js'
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
  /** The certificates that are checked for revocation, in DER. */
  readonly certificates: readonly Buffer[]
  /** The subset from which the chain was built. */
  readonly candidates: readonly Buffer[]
  /** The CAs against which the chain was verified. */
  readonly trust: Trust
  readonly commonNames: readonly string[]
  readonly firstToExpire: Pick<Certificate, 'notBeforeMs' | 'notAfterMs'>
  readonly summary: ClientCertificate
}
const verifiedClients = new WeakMap<TLSSocket, VerifiedClient>()

/** A client's verified certificate, as operators see it; undefined if it has none. */
export const verifiedClientCertificate = (socket: TLSSocket): ClientCertificate | undefined =>
  verifiedClients.get(socket)?.summary

/** The common names in a client's verified chain, leaf first; empty if it has none. */
export const verifiedCommonNames = (socket: TLSSocket): readonly string[] =>
  verifiedClients.get(socket)?.commonNames ?? []

interface ClientRules extends AllowedNames {
  /** The trusted CAs for the next handshake. */
  readonly trust: () => Trust
  /**
   * Whether `hasIssuerCycle` was true for the current or any earlier TLS context. Earlier contexts
   * count, because a handshake may outlast a reload.
   */
  readonly hasHadIssuerCycle: () => boolean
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
    // Where reading the presented chain leaks memory, try the linked chain first. It nearly always
    // suffices, but only the presented chain can justify a rejection.
    const triesLinked = presentedChainLeaks() && !this.#rules.hasHadIssuerCycle()
    const isAccepted = triesLinked && this.#acceptsLinkedChain(socket)
    if (!isAccepted && presentedChain(socket).length === 0) {
      const isTls13 = socket.getProtocol() === 'TLSv1.3'
      const alert = isTls13 ? ALERT.certificateRequired : ALERT.handshakeFailure
      return { reason: "tls: client didn't provide a certificate", alert }
    }
    const failure = isAccepted ? undefined : this.#verifyChain(socket, presentedChain(socket))
    // Read the names only if there is an allowlist, because that parses the certificate a second
    // time.
    if (failure !== undefined || !hasAllowlist(this.#rules)) return failure
    const reason = nameProblem(namesOf(socket.getPeerCertificate()), this.#rules)
    return reason === undefined ? undefined : { reason, alert: ALERT.badCertificate }
  }

  /**
   * Returns a check of whether a connected client has been revoked, or its CA removed. Unlike
   * `reverify`, the check ignores expiry, reads no file and verifies no signature.
   */
  distrustCheck(): (socket: TLSSocket) => boolean {
    const trust = this.#rules.trust()
    const revocation = this.#rules.revocationList?.currentCheck()
    return (socket) => {
      const verified = verifiedClients.get(socket)
      if (verified === undefined) return false
      if (revocation?.(verified.certificates) !== undefined) return true
      const caKey = verified.summary.issuerKeys.at(-1) ?? ''
      return verified.trust !== trust && !trust.hasKey(caKey, 'client')
    }
  }

  /**
   * Why a connected client must be disconnected: a certificate in its chain has expired or been
   * revoked, or its CA is no longer trusted.
   */
  reverify(socket: TLSSocket): string | undefined {
    const verified = verifiedClients.get(socket)
    if (verified === undefined) return undefined
    const hasExpired = timeProblem(verified.firstToExpire, Date.now()) !== undefined
    const { certificates, candidates } = verified
    const isRevoked = this.#rules.revocationList?.problem(certificates) !== undefined
    if (!hasExpired && !isRevoked && this.#rules.trust() === verified.trust) return undefined
    const failure = this.#verifyChain(socket, certificates, candidates)
    return failure && this.#verifyChain(socket, presentedChain(socket)) && failure.reason
  }

  /**
   * Verifies the chain that OpenSSL has linked. That chain also has trusted CAs that the client has
   * not sent, which must not be used as intermediates.
   */
  #acceptsLinkedChain(socket: TLSSocket): boolean {
    const anchors = this.#rules.trust().parsed
    const linked = linkedChain(socket)
    const sent = linked.filter((der, at) => at === 0 || !anchors.some(({ raw }) => raw.equals(der)))
    return this.#verifyChain(socket, linked, sent) === undefined
  }

  /** Builds a path from `candidates`, and checks all `certificates` for revocation. */
  #verifyChain(
    socket: TLSSocket,
    certificates: readonly Buffer[],
    candidates = certificates,
  ): VerificationFailure | undefined {
    const trust = this.#rules.trust()
    const anchors = trust.parsed
    const outcome = verifyPath(candidates, { anchors, usage: 'client', nowMs: Date.now() })
    if (outcome.kind !== 'valid') return { reason: outcome.reason, alert: ALERTS[outcome.kind] }
    const reason = this.#rules.revocationList?.problem(certificates)
    if (reason !== undefined) return { reason, alert: ALERT.certificateRevoked }
    const { chain } = outcome
    const { notBeforeMs, notAfterMs } = chain.reduce((a, b) =>
      b.notAfterMs < a.notAfterMs ? b : a,
    )
    const commonNames = chain.map(({ commonName }) => commonName)
    const [leaf, ...issuers] = chain
    verifiedClients.set(socket, {
      certificates,
      candidates,
      trust,
      commonNames,
      firstToExpire: { notBeforeMs, notAfterMs },
      summary: {
        subject: distinguishedName(leaf?.x509().subject),
        issuer: distinguishedName(leaf?.x509().issuer),
        serial: leaf?.serial ?? '',
        notAfterMs: leaf?.notAfterMs ?? 0,
        // A certificate that is in the CA file stands for its own issuer.
        issuerKeys: (issuers.length > 0 ? issuers : chain).map(keyDigestOf),
      },
    })
    return undefined
  }
}
