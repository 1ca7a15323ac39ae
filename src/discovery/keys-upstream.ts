/** The client of the cluster that backs a discovery service. It tries the members in order. */

import { type IncomingMessage, request } from 'node:http'
import { type ClientTls, tlsDialer } from '../client/transport/tls.js'
import { DIAL_TIMEOUT_MS } from '../client/v2/http-route.js'
import { readWhole } from '../net/http1/request/read-body.js'
import { networkErrorText, PeerAgent } from '../net/peer/http/dial.js'
import type { DialUrl } from '../net/peer/http/dial-url.js'

interface UpstreamRequest {
  readonly method: string
  /** The absolute path, including the query. */
  readonly path: string
  readonly headers: Readonly<Record<string, string | string[]>>
  readonly body: Buffer | undefined
}

/** No member can be reached. */
export class UpstreamUnavailable extends Error {
  override readonly name = 'UpstreamUnavailable'
}

/** Idle connections kept to each member. */
const FREE_SOCKETS_MAX = 64
/** Size limit of a buffered response, which describes a single key. */
const RESPONSE_BYTES_MAX = 64 * 1024
/** Timeout of a buffered response, ms. */
const RESPONSE_TIMEOUT_MS = 5000

export class KeysUpstream {
  readonly #members: readonly DialUrl[]
  readonly #agent: PeerAgent
  /** Index of the member to try first: the last one that was reachable. */
  #at = 0

  /** Throws if a TLS file cannot be read. */
  constructor(members: readonly DialUrl[], tls: ClientTls = {}) {
    this.#members = members
    this.#agent = new PeerAgent({ dialTimeoutMs: DIAL_TIMEOUT_MS, connectTls: tlsDialer(tls) })
    this.#agent.maxFreeSockets = FREE_SOCKETS_MAX
  }

  /**
   * Resolves to the response of the first reachable member, with its body unread. There is no
   * timeout. A request fails over to the next member only if it was never sent.
   */
  async forward(outgoing: UpstreamRequest, signal: AbortSignal): Promise<IncomingMessage> {
    let failure = new Error('no member is known')
    for (let tried = 0; tried < this.#members.length; tried += 1) {
      try {
        return await this.#send(outgoing, signal)
      } catch (error) {
        failure = error as Error
        if (!/^(?:dial|connect|getaddrinfo) /.test(networkErrorText(failure))) break
        this.#at += 1
      }
    }
    throw new UpstreamUnavailable(failure.message, { cause: failure })
  }

  /** Sends a request and buffers its short response. Rejects on timeout. */
  async ask(outgoing: UpstreamRequest): Promise<{ status: number; body: string }> {
    const response = await this.forward(outgoing, AbortSignal.timeout(RESPONSE_TIMEOUT_MS))
    const body = await readWhole(response, RESPONSE_BYTES_MAX)
    return { status: response.statusCode ?? 0, body: body.toString('utf8') }
  }

  close(): void {
    this.#agent.destroy()
  }

  #send(
    { body, headers, ...target }: UpstreamRequest,
    signal: AbortSignal,
  ): Promise<IncomingMessage> {
    const peerUrl = this.#members[this.#at % this.#members.length]
    const to = { agent: this.#agent, peerUrl, signal }
    return new Promise((resolve, reject) => {
      request({ ...target, ...to, headers: { ...headers, host: peerUrl?.host } })
        .once('response', resolve)
        .on('error', reject)
        .end(body)
    })
  }
}
