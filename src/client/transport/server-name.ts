import { isIP } from 'node:net'
import { checkServerIdentity, type PeerCertificate } from 'node:tls'

/** The names of one kind in Node's string form of a certificate's subject alternative names. */
function namesIn(text: string, kind: 'DNS' | 'IP Address'): string[] {
  const found = text.matchAll(new RegExp(`(?:^|, )${kind}:("(?:[^"\\\\]|\\\\.)*"|[^,]*)`, 'g'))
  return [...found].map(([, name = '']) => (name.startsWith('"') ? JSON.parse(name) : name))
}

/**
 * The error, in Go's wording, if a certificate is not valid for `host`. As in Go, the common name
 * is ignored: the host must be among the subject alternative names.
 */
export function serverNameProblem(host: string, certificate: PeerCertificate): Error | undefined {
  const { subjectaltname: alternatives = '' } = certificate
  const isAddress = isIP(host) !== 0
  const names = namesIn(alternatives, isAddress ? 'IP Address' : 'DNS')
  const problem = checkServerIdentity(host, certificate)
  if (names.length > 0) {
    if (problem === undefined) return undefined
    return new Error(`x509: certificate is valid for ${names.join(', ')}, not ${host}`)
  }
  const { CN: commonName } = certificate.subject
  const isCalledSo = problem === undefined || (isAddress && commonName === host)
  if (alternatives === '' && isCalledSo)
    return new Error('x509: certificate relies on legacy Common Name field, use SANs instead')
  return new Error(
    isAddress
      ? `x509: cannot validate certificate for ${host} because it doesn't contain any IP SANs`
      : `x509: certificate is not valid for any names, but wanted to match ${host}`,
  )
}
