import type { ClientConnection } from '../../net/clients/client-connection.js'
import { metadataOf } from '../../net/grpc/request-headers.js'
import type { PeerCertificate } from '../../ports/rpc.js'
import type { CallerIdentity } from './frame-kinds.js'

/** The identity of a worker thread's client. Shared by its calls with the same metadata. */
export class WorkerCaller {
  readonly address: string
  readonly certificate: PeerCertificate | undefined
  readonly fields: readonly string[]
  readonly connection: ClientConnection | undefined
  readonly #cache = new Map<string, string | undefined>()

  constructor({ fields, address, commonName }: CallerIdentity, connection?: ClientConnection) {
    this.connection = connection
    this.fields = fields
    this.address = address
    this.certificate = commonName === undefined ? undefined : { commonName }
  }

  /** Like `CallContext.metadata`. Cached, because handlers read the same few keys on every call. */
  metadata(key: string): string | undefined {
    const cached = this.#cache.get(key)
    if (cached !== undefined || this.#cache.has(key)) return cached
    const value = metadataOf(this.fields, key)
    this.#cache.set(key, value)
    return value
  }
}
