import { isIP } from 'node:net'
import type { PeerCertificate } from 'node:tls'
import { matchesHost, namesOf } from './certificate-names.js'

/**
 * The error, in Go's wording, if a certificate is not valid for `host`. As in Go, the common name
 * is ignored: the host must be among the subject alternative names.
 */
export function serverNameProblem(host: string, certificate: PeerCertificate): Error | undefined {
  const names = namesOf(certificate) ?? { commonName: '', dnsNames: [], ipAddresses: [] }
  if (matchesHost(names, host)) return undefined
  const rejected = (why: string): Error =>
    new Error(`tls: failed to verify certificate: x509: ${why}`)
  const isAddress = isIP(host) !== 0
  const valid = isAddress ? names.ipAddresses : names.dnsNames
  if (valid.length > 0) return rejected(`certificate is valid for ${valid.join(', ')}, not ${host}`)
  const { commonName } = names
  const isCalledSo = commonName === host || matchesHost({ ...names, dnsNames: [commonName] }, host)
  if (!certificate.subjectaltname && isCalledSo)
    return rejected('certificate relies on legacy Common Name field, use SANs instead')
  return rejected(
    isAddress
      ? `cannot validate certificate for ${host} because it doesn't contain any IP SANs`
      : `certificate is not valid for any names, but wanted to match ${host}`,
  )
}
