/** Checks when certificates and the CAs that signed them expire, and the size of their keys. */
import { type Examination, listed, type Observation } from './examination.js'
import type { Finding, Severity } from './finding.js'
import { hasExtensions } from './suggestion.js'

const DAY_MS = 86_400_000
/** Days before a certificate expires at which a finding is advice, and a danger. */
const ADVICE_DAYS = 30
const DANGER_DAYS = 7

const CERTIFICATE_END = 'etcd_server_certificate_end_timestamp_seconds'
const CA_END = 'etcd_server_ca_end_timestamp_seconds'
const RSA_BITS = 'etcd_server_certificate_rsa_key_bits'
const RSA_BITS_ADVISED = 2048

/** The severity of an expiry time and its wording; undefined if it is far away. */
function expiry(endMs: number | undefined, nowMs: number) {
  const days = ((endMs ?? Number.POSITIVE_INFINITY) - nowMs) / DAY_MS
  if (endMs === undefined || !(days < ADVICE_DAYS)) return undefined
  const day = new Date(endMs).toISOString().slice(0, 10)
  const whole = Math.floor(days)
  const left = whole < 1 ? 'less than a day' : `${whole} day${whole === 1 ? '' : 's'}`
  const severity: Severity = days <= 0 ? 'broken' : days < DANGER_DAYS ? 'danger' : 'advice'
  return { severity, text: days <= 0 ? `expired on ${day}` : `expires in ${left}, on ${day}` }
}

function reportedMs({ metrics }: Observation, name: string, side: string): number | undefined {
  const sample = metrics?.samples(name).find(({ labels }) => labels.side === side)
  return sample === undefined || sample.value <= 0 ? undefined : sample.value * 1000
}

function checkMemberCertificates({ observations, nowMs }: Examination): readonly Finding[] {
  return observations.flatMap((observation) => {
    const serverMs =
      observation.certificateEndMs ?? reportedMs(observation, CERTIFICATE_END, 'client')
    const certificates = [
      ['server', '--cert-file', serverMs],
      ['peer', '--peer-cert-file', reportedMs(observation, CERTIFICATE_END, 'peer')],
    ] as const
    return certificates.flatMap(([kind, flag, endMs]): readonly Finding[] => {
      const found = expiry(endMs, nowMs)
      if (found === undefined) return []
      const what = `Its ${kind} certificate ${found.text}.`
      const remedy = `replace the file given in ${flag}; it is reloaded without a restart`
      return [{ severity: found.severity, about: observation.name, what, remedy }]
    })
  })
}

/** Members share their CAs, so each CA gets one finding. */
function checkCas({ observations, nowMs }: Examination): readonly Finding[] {
  const sides = [
    ['client', '--trusted-ca-file and in the CA file of every client'],
    ['peer', '--peer-trusted-ca-file'],
  ] as const
  return sides.flatMap(([side, files]) => {
    const endsOf = (one: Observation): readonly (number | undefined)[] => [
      reportedMs(one, CA_END, side),
      side === 'client' ? one.caEndMs : undefined,
    ]
    return [...new Set(observations.flatMap(endsOf))].flatMap((endMs): readonly Finding[] => {
      const found = expiry(endMs, nowMs)
      if (found === undefined) return []
      const affected = observations.filter((one) => endsOf(one).includes(endMs))
      const what =
        `The CA certificate for ${side} connections ${found.text}. From then on, TLS handshakes ` +
        'fail even with certificates that are still valid.'
      const reload = affected.every(hasExtensions)
        ? 'members reload it without a restart'
        : 'then restart the members one at a time'
      const remedy = `renew the CA certificate, and put it in ${files}; ${reload}`
      const about = listed(affected.map(({ name }) => name))
      return [{ severity: found.severity, about, what, remedy }]
    })
  })
}

function checkKeySizes({ observations }: Examination): readonly Finding[] {
  return ['client', 'peer'].flatMap((side): readonly Finding[] => {
    const affected = observations.filter(({ metrics }) =>
      metrics
        ?.samples(RSA_BITS)
        .some(({ labels, value }) => labels.side === side && value > 0 && value < RSA_BITS_ADVISED),
    )
    if (affected.length === 0) return []
    const what =
      `A certificate or trusted CA for ${side} connections has an RSA key of fewer than ` +
      `${RSA_BITS_ADVISED} bits. Such a key can be broken, and many TLS libraries reject it.`
    const remedy = 'rotate it; the server log names the file after "weak RSA key"'
    return [{ severity: 'advice', about: listed(affected.map(({ name }) => name)), what, remedy }]
  })
}

function checkClientCertificate(examination: Examination): readonly Finding[] {
  const found = expiry(examination.clientCertificateEndMs, examination.nowMs)
  if (found === undefined) return []
  const what = `The client certificate of this command ${found.text}.`
  const remedy = 'replace the files given in --cert and --key'
  return [{ severity: found.severity, about: 'etcdctl', what, remedy }]
}

export const checkCertificates = (examination: Examination): readonly Finding[] =>
  [checkCas, checkMemberCertificates, checkKeySizes, checkClientCertificate].flatMap((check) =>
    check(examination),
  )
