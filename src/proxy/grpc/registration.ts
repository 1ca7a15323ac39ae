import type { LeaseId } from '../../base/ids.js'
import type { EtcdClient } from '../../client/client.js'
import { METHODS } from '../../client/methods.js'
import type { Log } from '../../ports/log.js'
import type { KeyNamespace } from './upstream/key-namespace.js'
import { LeaseSession } from './upstream/lease-session.js'

interface RegistrationOptions {
  readonly client: EtcdClient
  readonly namespace: KeyNamespace
  /** `--resolver-prefix`; not ''. */
  readonly prefix: string
  /** `--resolver-ttl`, seconds, at least 1. */
  readonly ttlSeconds: number
  readonly advertiseUrl: string
  readonly hostname: string
  readonly log: Log
}

/**
 * Registers this proxy in the cluster under a key prefix. The key has a lease, so it expires when
 * the proxy dies. It is written again when the lease is lost.
 */
export class Registration {
  readonly #options: RegistrationOptions
  readonly session: LeaseSession

  constructor(options: RegistrationOptions) {
    this.#options = options
    const { client, ttlSeconds, log } = options
    this.session = new LeaseSession({
      client,
      ttlSeconds,
      log,
      onGranted: (lease) => this.#write(lease),
      onEnd: (reason) => {
        if (reason === undefined) return
        log.warn('session expired; possible network partition or server restart')
        log.warn('creating a new session to rejoin')
      },
    })
  }

  /** All keys that proxies of this prefix write. */
  get range(): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
    const { prefix } = this.#options
    // '0' is the character after '/'.
    return { key: Buffer.from(`${prefix}/`), rangeEnd: Buffer.from(`${prefix}0`) }
  }

  async #write(lease: LeaseId): Promise<void> {
    const { client, namespace, prefix, ttlSeconds, advertiseUrl, hostname, log } = this.#options
    const key = namespace.outer(Buffer.from(`${prefix}/${advertiseUrl}`))
    const metadata = JSON.stringify({ name: hostname })
    const value = Buffer.from(JSON.stringify({ Op: 0, Addr: advertiseUrl, Metadata: metadata }))
    await client.call(METHODS.put, { key, value, lease })
    log.info('registered session with lease', { addr: advertiseUrl, 'lease-ttl': ttlSeconds })
  }
}
