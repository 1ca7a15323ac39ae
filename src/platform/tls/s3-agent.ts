import type { Agent } from 'node:https'
import { type ConnectionOptions, connect, createSecureContext, type SecureContext } from 'node:tls'
import { failureText } from '../../base/failure-text.js'
import { rawCertificates } from './certificate-file.js'
import { certificatePem } from './pem.js'
import { readPem } from './pem-files.js'
import { extraCas, nodeCas, systemCas } from './system-cas.js'

/** The limit of the SDK's own agent. */
const SOCKETS_MAX = 50

/** As in the AWS CLI, AWS_CA_BUNDLE replaces the default CAs. */
function trustedPem(): string {
  const bundle = process.env.AWS_CA_BUNDLE
  if (!bundle) return `${nodeCas()}\n${systemCas()}`
  try {
    return `${readPem(bundle)}\n${extraCas()}`
  } catch (cause) {
    throw new Error(`cannot read AWS_CA_BUNDLE: ${failureText(cause)}`, { cause })
  }
}

/** Building a context from the system's CAs blocks the thread for about 0.1 s. */
let cached: Readonly<{ pem: string; context: SecureContext }> | undefined

function secureContext(): SecureContext {
  const pem = trustedPem()
  if (cached?.pem === pem) return cached.context
  const cas = rawCertificates(pem).filter(({ trustedFor }) => trustedFor.includes('server'))
  const ca = [...new Set(cas.map(({ raw }) => certificatePem(raw)))]
  cached = { pem, context: createSecureContext({ ca, allowPartialTrustChain: true }) }
  return cached.context
}

/**
 * An HTTPS agent with the CAs for S3, which it reads for each new connection. The SDK needs an
 * agent: given only an agent's options, it ignores them for large uploads.
 */
export function createS3Agent(): Agent {
  const https = process.getBuiltinModule('node:https')
  return Object.assign(new https.Agent({ keepAlive: true, maxSockets: SOCKETS_MAX }), {
    createConnection: (options: ConnectionOptions, fail: (error: unknown) => void) => {
      try {
        return connect({ ...options, secureContext: secureContext() }).setNoDelay()
      } catch (error) {
        return void fail(error)
      }
    },
  })
}
