import { idToHex, type MemberId } from '../../base/ids.js'
import type { KeyedMember } from '../../core/membership/key-record.js'
import type { CallOptions } from '../../net/peer/calls/cluster-discovery.js'
import { parseDialUrl } from '../../net/peer/http/dial-url.js'
import { callPeer } from '../../net/peer/http/peer-request.js'
import type { PeerTransport } from '../../net/peer/peer-transport.js'
import type { Clock } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import type { KeyGate } from './key-gate.js'

/** The endpoint that asks a member to publish its key. Not in etcd. */
export const KEY_REQUEST_PATH = '/members/keys/publish'
/** Bounds of the backoff between the requests to one member, ms. */
const PAUSE_MS_MIN = 500
const PAUSE_MS_MAX = 60_000
const RESPONSE_BYTES_MAX = 4096

/** Publishes the member's attributes with this key once, and resolves to whether that worked. */
type Publish = (key: string) => Promise<boolean>

export interface KeyRegistrationOptions {
  readonly gate: KeyGate
  readonly transport: Pick<PeerTransport, 'activeSinceMs' | 'supportsKeys'>
  readonly calls: CallOptions
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly log: Log
}

interface Backoff {
  /** The backoff starts again when the member reconnects or its attributes change. */
  readonly member: KeyedMember
  readonly activeSinceMs: number
  readonly pauseMs: number
  readonly notBeforeMs: number
}

/**
 * Gets the keys of all members recorded while authentication is enabled. A member publishes its key
 * when a peer that lacks the key asks for it over TLS. That request shows that the key locks nobody
 * out, as it would behind an HTTP proxy. It also restores a key that etcd or 2.0.0 has dropped from
 * a snapshot.
 */
export class KeyRegistration {
  readonly #options: KeyRegistrationOptions
  readonly #running = new Set<{ abort(): void }>()
  #backoffs = new Map<MemberId, Backoff>()
  #publish: Publish | undefined
  /** The member's peer URLs when its key was last recorded. */
  #provedUrls: string | undefined
  #state: 'idle' | 'requested' | 'publishing' = 'idle'

  constructor(options: KeyRegistrationOptions) {
    this.#options = options
  }

  /** The members without a key, other than those that configured mTLS authenticates. */
  get keyless(): readonly KeyedMember[] {
    const { gate } = this.#options
    const { members } = gate.record.current
    if (members.length < 2) return []
    return members.filter((one) => one.key === undefined && !gate.hasOnlyCertificates(one))
  }

  /** A peer has asked for this member's key. */
  onRequested(): void {
    if (this.#state === 'idle') this.#state = 'requested'
  }

  /** Call this once the member has caught up and published its attributes. */
  start(publish: Publish): void {
    this.#publish = publish
  }

  /** Call this periodically. */
  tick(): void {
    if (this.#publish === undefined) return
    const { local, own, recordedKey } = this.#options.gate
    const { key } = local
    const urls = own?.peerUrls.join()
    if (recordedKey !== undefined) this.#provedUrls = urls
    // After a snapshot without keys, the peers still have this member's key, and do not ask for it.
    else if (urls !== undefined && urls === this.#provedUrls) this.onRequested()
    if (this.#state === 'requested' && key !== undefined) void this.#register(this.#publish, key)
    const backoffs = new Map<MemberId, Backoff>()
    for (const member of this.keyless) {
      const backoff = this.#maybeRequest(member)
      if (backoff !== undefined) backoffs.set(member.id, backoff)
    }
    this.#backoffs = backoffs
  }

  stop(): void {
    for (const call of this.#running) call.abort()
  }

  async #register(publish: Publish, key: string): Promise<void> {
    const { gate, log } = this.#options
    this.#state = 'publishing'
    const isNew = gate.recordedKey === undefined
    const isPublished = await publish(key)
    this.#state = isPublished ? 'idle' : 'requested'
    if (isPublished && isNew) log.info('published the member key', { fingerprint: key })
  }

  #maybeRequest(member: KeyedMember): Backoff | undefined {
    const { clock, transport } = this.#options
    const activeSinceMs = transport.activeSinceMs(member.id)
    if (activeSinceMs === undefined || !transport.supportsKeys(member.id)) return undefined
    const nowMs = clock.monotonicMs()
    const last = this.#backoffs.get(member.id)
    const isRepeated = last?.member === member && last.activeSinceMs === activeSinceMs
    if (isRepeated && nowMs < last.notBeforeMs) return last
    for (const url of member.peerUrls) this.#request(member.id, url)
    const pauseMs = isRepeated ? Math.min(2 * last.pauseMs, PAUSE_MS_MAX) : PAUSE_MS_MIN
    return { member, activeSinceMs, pauseMs, notBeforeMs: nowMs + pauseMs }
  }

  #request(id: MemberId, href: string): void {
    const { calls, gate } = this.#options
    const url = parseDialUrl(href)
    const pin = gate.usesCertificates(url) ? undefined : gate.pinTo(undefined)
    if (pin === undefined) return
    const call = callPeer({
      url,
      method: 'POST',
      path: KEY_REQUEST_PATH,
      headers: { 'X-Server-From': idToHex(gate.local.id), 'X-Raft-To': idToHex(id) },
      agent: { ...calls, pinOf: () => pin },
      timeoutMs: calls.timeoutMs,
      responseBytesMax: RESPONSE_BYTES_MAX,
    })
    this.#running.add(call)
    // The record shows the result, and `etcdctl doctor` names a member that stays without a key.
    void call.catch(() => undefined).finally(() => this.#running.delete(call))
  }
}
