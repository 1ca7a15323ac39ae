import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls'
import { decodePem } from '../fs/text-file.js'
import { keyDigestOf } from './certificate.js'
import { unusableCertificates } from './certificate-file.js'
import { verifyPath } from './certificate-path.js'
import { UNVERIFIED_CODE } from './handshake-error.js'
import { linkedChain, presentedChain } from './peer-chain.js'
import { serverNameProblem } from './server-name.js'
import { systemCas } from './system-cas.js'
import { Trust } from './trusted-cas.js'

/**
 * The options for OpenSSL, and for a `secureContext` that is passed to `connectTls`. They make
 * OpenSSL trust no CA, because Node.js hangs on an accepted chain if two trusted CAs have signed
 * each other.
 */
export const withoutCas = <Options extends Pick<ConnectionOptions, 'ca'>>(
  options: Options,
): Options => ({ ...options, ca: [] })

/**
 * The most recently parsed CAs. Most programs use one set of CAs, and parsing the system's set
 * takes milliseconds.
 */
let lastTrust: Trust | undefined

function trustOf(ca: ConnectionOptions['ca']): Trust {
  const pem = [ca ?? systemCas()].flat().map(decodePem).join('\n')
  if (lastTrust?.pem !== pem) lastTrust = new Trust(pem)
  return lastTrust
}

/**
 * Only sets of up to this many CAs are searched for an unusable one. Larger sets are bundles of
 * public CAs, which are slow to check, and which the user does not maintain.
 */
const EXPLAINED_CAS_MAX = 16

/**
 * A hint for an error message that names a CA which cannot be used. A client has no server log in
 * which to report it.
 */
function unusableCaHint({ pem, parsed }: Trust): string {
  const [ca] = parsed.length > EXPLAINED_CAS_MAX ? [] : unusableCertificates(pem, 'trusted')
  if (ca === undefined) return ''
  return ` (the CA ${ca.subject || `on line ${ca.line}`} cannot be used: ${ca.reason})`
}

const serverAnchors = new WeakMap<TLSSocket, Buffer>()

/** The `keyDigestOf` the trusted CA of a server; undefined if the server was not verified. */
export function serverCaKey(socket: TLSSocket): string | undefined {
  const publicKey = serverAnchors.get(socket)
  return publicKey && keyDigestOf({ publicKey })
}

/** Why the server is rejected, in Go's wording, or `undefined`. */
function serverProblem(socket: TLSSocket, options: ConnectionOptions): string | undefined {
  const leaf = socket.getPeerCertificate()
  const trust = trustOf(options.ca)
  const path = { anchors: trust.parsed, usage: 'server', nowMs: Date.now() } as const
  // The linked chain nearly always suffices, and reading it leaks no memory.
  const linked = verifyPath(linkedChain(socket), path)
  const outcome = linked.kind === 'valid' ? linked : verifyPath(presentedChain(socket), path)
  if (outcome.kind !== 'valid') return outcome.reason + unusableCaHint(trust)
  const anchor = outcome.chain.at(-1)
  if (anchor !== undefined) serverAnchors.set(socket, anchor.publicKey)
  const checkName = options.checkServerIdentity ?? serverNameProblem
  return checkName(options.servername || options.host || 'localhost', leaf)?.message
}

/**
 * Like `tls.connect`, but verifies the server's chain against `options.ca`, and its name, as Go
 * does. A failure destroys the socket with an error, before any written data is sent.
 * Listeners of `secureConnect` then still run, and see `destroyed`.
 */
export function connectTls(options: ConnectionOptions): TLSSocket {
  const socket = connect({
    ...withoutCas(options),
    // The listener below does the verification.
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  })
  if (options.rejectUnauthorized === false) return socket
  return socket.prependOnceListener('secureConnect', () => {
    const problem = serverProblem(socket, options)
    if (problem === undefined) return
    socket.destroy(Object.assign(new Error(problem), { code: UNVERIFIED_CODE }))
  })
}
