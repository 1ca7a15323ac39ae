/** Reads the expiry times of the certificates that a TLS connection of `doctor` depends on. */
import type { X509Certificate } from 'node:crypto'
import type { ClientOptions } from '../../../../client/client.js'
import type { Observation } from '../../../../diagnosis/examination.js'
import { caExpiryOf, endOf } from '../../../../platform/tls/ca-expiry.js'
import { certificatesIn } from '../../../../platform/tls/certificate-file.js'
import { readPem } from '../../../../platform/tls/pem-files.js'

type Tls = ClientOptions['tls']

const certificatesAt = (file = ''): readonly X509Certificate[] =>
  file === '' ? [] : certificatesIn(readPem(file))

/** The expiry of the `--cert` file; undefined without one. */
export function clientCertificateEnd(tls: Tls): number | undefined {
  const certificates = certificatesAt(tls?.certFile)
  return certificates.length === 0 ? undefined : Math.min(...certificates.map(endOf))
}

/** The expiry of a server's certificate and of its CAs. `chain` is empty without TLS. */
export function serverCertificateEnds(
  chain: readonly X509Certificate[],
  tls: Tls,
): Pick<Observation, 'certificateEndMs' | 'caEndMs'> {
  const [own, ...issuers] = chain
  if (own === undefined) return { certificateEndMs: undefined }
  const caEndMs = caExpiryOf(own, [...issuers, ...certificatesAt(tls?.caFile)])
  return { certificateEndMs: endOf(own), caEndMs }
}
