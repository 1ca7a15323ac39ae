import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls'
import { decodePem } from '../fs/text-file.js'
import { parseCertificates } from './certificate.js'
import { UNKNOWN_AUTHORITY, verifyPath } from './certificate-path.js'
import { UNVERIFIED_CODE } from './handshake-error.js'
import { linkedChain, presentedChain } from './peer-chain.js'
import { serverNameProblem } from './server-name.js'
import { systemCas } from './system-cas.js'

/**
 * The options for OpenSSL, and for a `secureContext` that is passed to `connectTls`. They trust no
 * CA, because Node.js hangs on a chain that it accepts if two trusted CAs have signed each other.
 */
export const withoutCas = <Options extends Pick<ConnectionOptions, 'ca'>>(
  options: Options,
): Options => (options.ca ? { ...options, ca: [] } : options)

/** Why the server is rejected, in Go's wording, or `undefined`. */
function serverProblem(socket: TLSSocket, options: ConnectionOptions): string | undefined {
  const leaf = socket.getPeerCertificate()
  const { ca } = options
  // Without a file of CAs, only OpenSSL knows those that Node.js trusts.
  if (ca === undefined && !socket.authorized) return UNKNOWN_AUTHORITY.reason
  if (ca !== undefined) {
    const anchors = [ca].flat().flatMap((pem) => parseCertificates(decodePem(pem)))
    const path = { anchors, usage: 'server', nowMs: Date.now() } as const
    // The linked chain nearly always suffices, and reading it leaks no memory.
    const linked = verifyPath(linkedChain(socket), path)
    const outcome = linked.kind === 'valid' ? linked : verifyPath(presentedChain(socket), path)
    if (outcome.kind !== 'valid') return outcome.reason
  }
  const checkName = options.checkServerIdentity ?? serverNameProblem
  return checkName(options.servername || options.host || 'localhost', leaf)?.message
}

/**
 * Like `tls.connect`, but verifies the server's chain against `options.ca`, and its name, as Go
 * does. A failure destroys the socket with an error, before any written data is sent.
 * Listeners of `secureConnect` then still run, and see `destroyed`.
 */
export function connectTls(given: ConnectionOptions): TLSSocket {
  const options = { ...given, ca: given.ca || systemCas() }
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
