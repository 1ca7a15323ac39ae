import type { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { verifyError } from '../../runtime/tls-internals.js'
import { type AllowedNames, nameProblem, namesOf } from './certificate-names.js'
import { pathProblem, USAGE } from './certificate-path.js'
import { ALERT, type Alert } from './handshake-alert.js'
import type { RevocationList } from './revocation-list.js'
import type { Trust } from './trusted-cas.js'

/** Why a client is rejected: etcd's log message, and the TLS alert that the client receives. */
export interface VerificationFailure {
  readonly reason: string
  readonly alert: Alert
}

const goTime = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z')
const INVALID = 'tls: failed to verify certificate: x509: '

/** OpenSSL's codes for a chain that reaches no trusted CA, or has an issuer that is not a CA. */
const UNKNOWN_AUTHORITY: ReadonlySet<string> = new Set([
  'CERT_CHAIN_TOO_LONG',
  'CERT_SIGNATURE_FAILURE',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'INVALID_CA',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
])
const VALIDITY_CODES: ReadonlySet<string> = new Set(['CERT_HAS_EXPIRED', 'CERT_NOT_YET_VALID'])
const UNKNOWN = 'certificate is not valid'
const OUT_OF_DATE = 'certificate has expired or is not yet valid'
const BAD_USAGE = 'certificate specifies an incompatible key usage'
const BAD_EXTENSION = 'unhandled critical extension'
const TOO_LONG = 'too many intermediates for path length constraint'
const NO_AUTHORITY = 'certificate signed by unknown authority'

/** Describes the first certificate of a chain that has expired or is not yet valid. */
function timeProblem(certificate: X509Certificate, nowMs: number): string {
  const now = `${OUT_OF_DATE}: current time ${goTime(nowMs)}`
  for (let one: X509Certificate | undefined = certificate; one; one = one.issuerCertificate) {
    const [from, to] = [Date.parse(one.validFrom), Date.parse(one.validTo)]
    if (nowMs > to) return `${now} is after ${goTime(to)}`
    if (nowMs < from) return `${now} is before ${goTime(from)}`
  }
  return OUT_OF_DATE
}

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
    const certificate = socket.getPeerX509Certificate()
    if (certificate === undefined) {
      const isTls13 = socket.getProtocol() === 'TLSv1.3'
      const alert = isTls13 ? ALERT.certificateRequired : ALERT.handshakeFailure
      return { reason: "tls: client didn't provide a certificate", alert }
    }
    if (!socket.authorized) {
      const rejection = this.#chainProblem(socket, certificate)
      if (rejection !== undefined) return rejection
    }
    const badName = nameProblem(namesOf(socket.getPeerCertificate()), this.#rules)
    if (badName !== undefined) return { reason: badName, alert: ALERT.badCertificate }
    const reason = this.#rules.revocationList?.problem(certificate)
    return reason === undefined ? undefined : { reason, alert: ALERT.certificateRevoked }
  }

  /**
   * Why a client that connected at `sinceMs` must be disconnected: a certificate in its chain has
   * since expired or been revoked, or its CA is no longer trusted.
   */
  reverify(socket: TLSSocket, sinceMs: number): string | undefined {
    const certificate = socket.getPeerX509Certificate()
    const nowMs = Date.now()
    for (let one = certificate; one !== undefined; one = one.issuerCertificate) {
      const endMs = Date.parse(one.validTo)
      if (sinceMs <= endMs && endMs < nowMs) return INVALID + timeProblem(one, nowMs)
    }
    if (certificate === undefined) return undefined
    const trust = this.#rules.trust()
    if (trust.sinceMs > sinceMs) {
      const path = { certificate, anchors: trust.anchors, usage: USAGE.client, nowMs }
      if (pathProblem(path) !== undefined) return INVALID + NO_AUTHORITY
    }
    return this.#rules.revocationList?.problem(certificate)
  }

  #chainProblem(socket: TLSSocket, certificate: X509Certificate): VerificationFailure | undefined {
    // Node.js types this as an Error, but the value is the error code.
    const code = String(socket.authorizationError)
    const nowMs = Date.now()
    const reject = (text: string, alert: Alert): VerificationFailure => ({
      reason: INVALID + text,
      alert,
    })
    const unknown = reject(NO_AUTHORITY, ALERT.unknownCa)
    if (code === 'INVALID_PURPOSE') {
      const { anchors } = this.#rules.trust()
      const problem = pathProblem({ certificate, anchors, usage: USAGE.client, nowMs })
      if (problem === undefined) return undefined
      if (problem === 'authority') return unknown
      return reject(problem === 'usage' ? BAD_USAGE : BAD_EXTENSION, ALERT.badCertificate)
    }
    if (VALIDITY_CODES.has(code))
      return reject(timeProblem(certificate, nowMs), ALERT.certificateExpired)
    if (UNKNOWN_AUTHORITY.has(code)) return unknown
    const text =
      code === 'PATH_LENGTH_EXCEEDED' ? TOO_LONG : (verifyError(socket)?.message ?? UNKNOWN)
    return reject(text, ALERT.badCertificate)
  }
}
