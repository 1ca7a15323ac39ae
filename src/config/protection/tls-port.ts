/** Whether the listeners and connections of a process can enforce a TLS setting. */
import { isIP } from 'node:net'

/** The client port or the peer port. */
export type Side = 'client' | 'peer'

/**
 * What a setting asks for: `encryption` by a certificate, trust in a `ca`, or a `certificate-check`
 * of each caller.
 */
export type TlsNeed = 'encryption' | 'ca' | 'certificate-check'

/** One address on which a process listens. */
export interface ListenAddress {
  readonly isSecure: boolean
  /** Whether only programs on the same machine can connect. */
  readonly isLocal: boolean
}

/** The effective TLS settings of one side. */
export interface TlsPort {
  readonly side: Side
  /** The addresses that serve keys, by the flag that lists them. */
  readonly listeners: Readonly<Record<string, readonly ListenAddress[]>>
  readonly hasSecureMetrics: boolean
  /** Whether the certificate is generated. */
  readonly isAuto: boolean
  readonly hasCa: boolean
  /** Whether outgoing connections use the certificate, so that it needs no listener. */
  readonly dialsWithCertificate: boolean
}

/** Whether `host:port`, or a URL, names a loopback address. */
export function isLoopback(address: string): boolean {
  const host = address.replace(/^\w+:\/\//, '').replace(/(?::\d+)?\/?$/, '')
  return host === 'localhost' || host === '[::1]' || (isIP(host) === 4 && host.startsWith('127.'))
}

const REMOVE = 'or remove the setting'

/**
 * Why the port does not meet the need, as a sentence without its subject; undefined if it does.
 * A flag may list plaintext URLs alongside a secure one, as it does during a move to TLS.
 */
export function portProblem(need: TlsNeed, port: TlsPort): string | undefined {
  const { side } = port
  const prefix = side === 'peer' ? '--peer-' : '--'
  const lists = Object.entries(port.listeners)
  const plain = lists.filter(([, addresses]) => !addresses.some(({ isSecure }) => isSecure))
  const [exposed] = plain.find(([, addresses]) => addresses.some(({ isLocal }) => !isLocal)) ?? []
  const hasTls = plain.length < lists.length || port.hasSecureMetrics
  // A single member has the default peer URL, whatever its peer flags say.
  if (side === 'peer' && !hasTls && exposed === undefined) return undefined
  const noTls = `needs TLS, but --${exposed ?? plain[0]?.[0]} has no https URL: add one, ${REMOVE}`
  const hasOtherUse = port.dialsWithCertificate || port.hasSecureMetrics
  if (need === 'encryption') return exposed === undefined || hasOtherUse ? undefined : noTls
  if (port.isAuto) {
    return (
      `has no effect with ${prefix}auto-tls, which checks no certificates: set ` +
      `${prefix}cert-file and ${prefix}key-file, ${REMOVE}`
    )
  }
  // Without a certificate of this side, a CA file only verifies the servers that it dials.
  if (need === 'ca') return undefined
  if (exposed !== undefined || !hasTls) return noTls
  if (port.hasCa) return undefined
  return (
    `needs a CA file: set ${prefix}trusted-ca-file to the CA that signs the ${side} certificates ` +
    `(in a configuration file: ${side}-transport-security.trusted-ca-file)`
  )
}

/** The same for a TLS setting of the connections to `endpoints`, which `flag` lists. */
export function endpointsProblem(flag: string, endpoints: readonly string[]): string | undefined {
  const isPlain = endpoints.every((endpoint) => /^http:\/\//i.test(endpoint))
  if (!isPlain || endpoints.every(isLoopback)) return undefined
  return `needs TLS, but --${flag} has only http URLs: change them to https, ${REMOVE}`
}
