import type { Server } from 'node:net'
import { resolveHost } from '../../platform/dns/resolve-host.js'
import { IS_LINUX } from '../../platform/operating-system.js'
import { prepareSocketPath, restrictToOwner } from '../../platform/sockets/local-socket.js'
import { BACKLOG } from '../../runtime/backlog.js'

/** Where to listen: a TCP address or the path of a unix socket. */
export type ListenAddress =
  | { readonly kind: 'tcp'; readonly host: string; readonly port: number }
  | { readonly kind: 'unix'; readonly path: string }

/** Bind errors in Go's wording, which etcd operators know. */
const BIND_REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'bind: address already in use',
  EADDRNOTAVAIL: 'bind: cannot assign requested address',
  EACCES: 'bind: permission denied',
}

export function bindError(address: ListenAddress, cause: NodeJS.ErrnoException): Error {
  const reason = BIND_REASONS[cause.code ?? '']
  if (reason === undefined) return cause
  const where =
    address.kind === 'tcp' ? `tcp ${address.host}:${address.port}` : `unix ${address.path}`
  return new Error(`listen ${where}: ${reason}`, { cause })
}

/**
 * Makes `server` listen on `address`. `reusePort` sets SO_REUSEPORT if Node.js supports it. Rejects
 * with the system error.
 */
export async function bind(
  server: Server,
  address: ListenAddress,
  reusePort = false,
): Promise<void> {
  if (address.kind === 'unix') prepareSocketPath(address.path)
  // As in Go, the wildcard address includes IPv6 if the machine has it.
  const isAny = address.kind === 'tcp' && (address.host === '' || address.host === '0.0.0.0')
  const host = address.kind === 'unix' || isAny ? undefined : await resolveHost(address.host)
  await new Promise<void>((resolve, reject) => {
    const onError = (error: NodeJS.ErrnoException): void => reject(bindError(address, error))
    server.once('error', onError)
    const done = (): void => {
      server.off('error', onError)
      resolve()
    }
    if (address.kind === 'unix') server.listen({ path: address.path, backlog: BACKLOG }, done)
    else {
      const { port } = address
      // Node.js 20 and its types do not have this option.
      const shared = reusePort && IS_LINUX ? { reusePort } : {}
      const where = host === undefined ? {} : { host }
      server.listen({ port, backlog: BACKLOG, ...shared, ...where }, done)
    }
  })
  if (address.kind === 'unix') restrictToOwner(address.path)
}
