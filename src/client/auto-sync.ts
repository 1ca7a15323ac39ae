import { failureText } from '../base/failure-text.js'
import { sleep } from '../platform/timers.js'
import type { ClientOptions, EtcdClient } from './client.js'
import { METHODS } from './methods.js'
import { parseEndpoint } from './transport/endpoint.js'

export interface AutoSyncOptions extends Pick<ClientOptions, 'tls' | 'log'> {
  readonly intervalMs: number
  readonly timeoutMs: number
  /** Aborted when the client closes. */
  readonly closing: AbortSignal
}

/** Periodically replaces the endpoints with the client URLs of the voters. */
export async function autoSync(client: EtcdClient, options: AutoSyncOptions): Promise<void> {
  const { intervalMs, timeoutMs, closing, tls, log } = options
  const usesTls = (url: string): boolean => parseEndpoint(url).isTls ?? tls !== undefined
  for (await sleep(intervalMs, closing); !closing.aborted; await sleep(intervalMs, closing)) {
    try {
      const listed = await client.call(METHODS.memberList, { linearizable: true }, { timeoutMs })
      // The scheme stays: a client must not drop TLS, and one without TLS may lack the CA.
      const schemes = new Set(client.endpoints.map(usesTls))
      const urls = listed.members
        .flatMap(({ isLearner, clientURLs }) => (isLearner ? [] : clientURLs))
        .filter((url) => schemes.has(usesTls(url)))
      if (urls.length === 0) throw new Error("no member advertises a URL with the client's scheme")
      if (!closing.aborted) client.setEndpoints([...new Set(urls)])
    } catch (error) {
      if (!closing.aborted) log?.warn('Auto sync endpoints failed.', { error: failureText(error) })
    }
  }
}
