/** The client of the cluster that backs a discovery service. It tries the members in order. */

import { type ClientRequest, type IncomingMessage, request } from 'node:http'
import { type ClientTls, tlsDialer } from '../client/transport/tls.js'
import { DIAL_TIMEOUT_MS } from '../client/v2/http-route.js'
import { sendBuffered } from '../net/http1/buffered-request.js'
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

  /** Resolves to the response, with its body unread. There is no timeout. */
  forward(outgoing: UpstreamRequest, signal: AbortSignal): Promise<IncomingMessage> {
    const send = (sent: ClientRequest): Promise<IncomingMessage> =>
      new Promise((resolve, reject) => {
        sent.once('response', resolve).on('error', reject).end(outgoing.body)
      })
    return this.#tryMembers(outgoing, signal, send)
  }

  /** Sends a request and buffers its short response. Rejects on timeout. */
  async ask(outgoing: UpstreamRequest): Promise<{ status: number; body: string }> {
    const signal = AbortSignal.timeout(RESPONSE_TIMEOUT_MS)
    const { status, body } = await this.#tryMembers(outgoing, signal, (sent) =>
      sendBuffered(sent, RESPONSE_BYTES_MAX, outgoing.body),
    )
    return { status, body: body.toString('utf8') }
  }

  close(): void {
    this.#agent.destroy()
  }

  /** A request fails over to the next member only if it was never sent. */
  async #tryMembers<Response>(
    { method, path, headers }: UpstreamRequest,
    signal: AbortSignal,
    send: (sent: ClientRequest) => Promise<Response>,
  ): Promise<Response> {
    let failure = new Error('no member is known')
    for (let tried = 0; tried < this.#members.length; tried += 1) {
      const peerUrl = this.#members[this.#at % this.#members.length]
      const to = { method, path, agent: this.#agent, peerUrl, signal }
      try {
        return await send(request({ ...to, headers: { ...headers, host: peerUrl?.host } }))
      } catch (error) {
        failure = error as Error
        if (!/^(?:dial|connect|getaddrinfo) /.test(networkErrorText(failure))) break
        this.#at += 1
      }
    }
    throw new UpstreamUnavailable(failure.message, { cause: failure })
  }
}
