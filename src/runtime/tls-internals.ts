/** Undocumented parts of `node:tls`. They serve compatibility with Go's TLS, not speed. */
import { Socket } from 'node:net'
import type { SecureContext, Server, TLSSocket } from 'node:tls'
import { invariant } from '../base/invariant.js'
import { isRuntimeTuningEnabled } from './tuning.js'

/** The socket that carries a TLS connection, or undefined if it is not accessible. */
export function underlyingSocket(socket: TLSSocket): Socket | undefined {
  const parent: unknown = isRuntimeTuningEnabled() && Reflect.get(socket, '_parent')
  return parent instanceof Socket ? parent : undefined
}

/**
 * Makes a server use `context` for its next connections. There is no fallback: a server accepts no
 * ready-made context, and ignores `allowPartialTrustChain` when it builds its own.
 */
export function setServerContext(server: Server, context: SecureContext): void {
  invariant('_sharedCreds' in server, 'a TLS server has a secure context')
  Reflect.set(server, '_sharedCreds', context)
}
