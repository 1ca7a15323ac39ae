import { idToHex } from '../../base/ids.js'
import { parseKeyRecord } from '../../core/membership/key-record.js'
import type { CallOptions } from '../../net/peer/calls/cluster-discovery.js'
import { parseDialUrl } from '../../net/peer/http/dial-url.js'
import { callPeer } from '../../net/peer/http/peer-request.js'
import type { Clock } from '../../ports/clock.js'
import type { KeyGate } from './key-gate.js'

/** The endpoint that returns a member's key record. Not in etcd. */
export const KEY_RECORD_PATH = '/members/keys'
const FETCH_INTERVAL_MS = 1000
const RESPONSE_BYTES_MAX = 1024 * 1024

/**
 * Fetches the key records of the peers that prove their keys. A member that was down when another
 * one joined or changed its key rejects that member, and could never catch up if it leads.
 */
export class RecordFetcher {
  readonly #gate: KeyGate
  readonly #calls: CallOptions
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** The requests in flight, by URL. */
  readonly #running = new Map<string, { abort(): void }>()
  #notBeforeMs = 0

  constructor(gate: KeyGate, calls: CallOptions, clock: Pick<Clock, 'monotonicMs'>) {
    this.#gate = gate
    this.#calls = calls
    this.#clock = clock
  }

  /** Asks all peers, at most once per second. */
  maybeFetch(): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs < this.#notBeforeMs) return
    this.#notBeforeMs = nowMs + FETCH_INTERVAL_MS
    const { local, record } = this.#gate
    const others = record.current.members.filter(({ id }) => id !== local.id)
    for (const url of others.flatMap(({ peerUrls }) => peerUrls)) this.#fetch(url)
  }

  stop(): void {
    this.#notBeforeMs = Number.POSITIVE_INFINITY
    for (const call of this.#running.values()) call.abort()
  }

  #fetch(href: string): void {
    const url = parseDialUrl(href)
    const pin = this.#gate.pinOf(url)
    if (pin === undefined || this.#running.has(href)) return
    const call = callPeer({
      url,
      method: 'GET',
      path: KEY_RECORD_PATH,
      headers: { 'X-Server-From': idToHex(this.#gate.local.id) },
      agent: { ...this.#calls, pinOf: () => pin },
      timeoutMs: this.#calls.timeoutMs,
      responseBytesMax: RESPONSE_BYTES_MAX,
    })
    this.#running.set(href, call)
    void call
      .then(({ status, body }) => {
        const record = status === 200 ? parseKeyRecord(body.toString('utf8')) : undefined
        if (record !== undefined) this.#gate.record.adopt(record)
      })
      // The transport logs unreachable peers.
      .catch(() => undefined)
      .finally(() => this.#running.delete(href))
  }
}
