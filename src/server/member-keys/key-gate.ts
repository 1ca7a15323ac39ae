import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { idToHex, type MemberId, NO_MEMBER } from '../../base/ids.js'
import { unmapIpv4 } from '../../base/net/unmap-ipv4.js'
import type { ServerConfig } from '../../config/server-config.js'
import {
  admitsPeer,
  hasOwnKey,
  type KeyedMember,
  keysAt,
  type LocalMember,
} from '../../core/membership/key-record.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import { KEY_REQUIRED, type PeerGate } from '../../net/peer/context/peer-gate.js'
import { isTlsUrl, type Pin } from '../../net/peer/http/dial.js'
import { type DialUrl, parseDialUrl } from '../../net/peer/http/dial-url.js'
import { type MemberKey, provedKeyOf } from '../../platform/member-key/member-key.js'
import { verifiedCommonNames } from '../../platform/tls/client-verifier.js'
import type { Clock } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import { KeyFile } from './key-file.js'
import { NewestRecord } from './newest-record.js'
import { deleteKeyCommand, WITHOUT_QUORUM } from './record-file.js'

/** A rejected peer redials ten times per second. */
const REPORT_INTERVAL_MS = 30_000

interface KeyGateOptions {
  readonly config: Pick<ServerConfig, 'dataDir' | 'peerTls'>
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly log: Log
}

/** Checks both ends of the connections between members against the recorded keys. */
export class KeyGate implements PeerGate {
  readonly record: NewestRecord
  readonly #options: KeyGateOptions
  readonly #file: KeyFile
  /** When each kind of rejection was last logged. */
  readonly #reportedAtMs = new Map<string, number>()
  #id = NO_MEMBER
  #onRejected: (() => void) | undefined

  /** Throws if the key file cannot be read. */
  constructor(options: KeyGateOptions) {
    const { config, log } = options
    this.#options = options
    this.record = new NewestRecord(config.dataDir, log)
    this.#file = new KeyFile(config.dataDir, log)
    this.#file.load()
  }

  get local(): LocalMember {
    return { id: this.#id, key: this.#file.key?.fingerprint }
  }

  /** The fingerprint of the local key, if the record has it. */
  get recordedKey(): string | undefined {
    return hasOwnKey(this.record.current, this.local) ? this.local.key : undefined
  }

  /** The local member in the record, if authentication is enabled. */
  get own(): KeyedMember | undefined {
    return this.record.current.members.find(({ id }) => id === this.#id)
  }

  /** The key to publish at startup. A member that has changed to mTLS withdraws its key. */
  get keptKey(): string | undefined {
    const { own } = this
    return own === undefined || this.hasOnlyCertificates(own) ? undefined : this.recordedKey
  }

  /** The key for a handshake. Only a member of a cluster with authentication creates one. */
  get key(): MemberKey | undefined {
    return this.record.current.isAuthEnabled ? this.#file.ensure() : this.#file.key
  }

  /**
   * Reads the files again, because recovery may have moved them aside. `onRejected` is called
   * whenever a caller is rejected.
   */
  begin({ id, storage }: Pick<StartPoint, 'id' | 'storage'>, onRejected: () => void): void {
    this.#id = id
    this.#onRejected = onRejected
    this.#file.load()
    this.record.load(storage.lastIndex())
  }

  /** Whether configured mTLS authenticates the connections to this URL instead of keys. */
  usesCertificates(url: DialUrl): boolean {
    return isTlsUrl(url) && this.#options.config.peerTls.trustedCaFile !== ''
  }

  hasOnlyCertificates({ peerUrls }: KeyedMember): boolean {
    return peerUrls.every((url) => this.usesCertificates(parseDialUrl(url)))
  }

  /** The peers require a recorded key even with mTLS, until this member has withdrawn it. */
  readonly pinOf = (url: DialUrl): Pin | undefined => {
    const keys = keysAt(this.record.current, this.local, url.href)
    if (keys === undefined) return undefined
    return this.usesCertificates(url) && !this.recordedKey ? undefined : this.pinTo(keys)
  }

  /**
   * Whether the key on this connection replaces a peer certificate: only a member's key does, and
   * only until the local member has withdrawn its own.
   */
  readonly replacesCertificate = (socket: Socket): boolean => {
    const proved = provedKeyOf(socket)
    const { members } = this.record.current
    return this.recordedKey !== undefined && members.some(({ key }) => key && key === proved)
  }

  /** A pin for one of `keys`, or for any key. Undefined while this member has no key. */
  pinTo(keys: readonly string[] | undefined): Pin | undefined {
    const { key } = this
    return key && { name: keys?.join() ?? '*', connect: (target) => key.connect(target, keys) }
  }

  admits(id: MemberId | undefined, socket: Socket): boolean {
    if (admitsPeer(this.record.current, this.local, { id, key: provedKeyOf(socket) })) return true
    return verifiedCommonNames(socket as TLSSocket).length > 0
  }

  reject(id: MemberId | undefined, socket: Socket): string {
    const claimed = this.record.current.members.find((member) => member.id === id)
    const advice =
      claimed === undefined
        ? 'with authentication enabled, only the members of the cluster may use this request'
        : 'if this member has lost its data or runs etcd or an earlier release, run as root: ' +
          `${deleteKeyCommand(claimed)} (${WITHOUT_QUORUM})`
    this.#report(claimed === undefined ? 'unknown' : 'known', () =>
      this.#options.log.warn('rejected a peer that did not prove the key of a member', {
        'remote-peer-id': id === undefined ? '' : idToHex(id),
        'remote-addr': unmapIpv4(socket.remoteAddress ?? ''),
        advice,
      }),
    )
    this.#onRejected?.()
    return `${KEY_REQUIRED}: ${advice}`
  }

  reportRejection(peer: MemberId, body: string): void {
    this.#report('own', () =>
      this.#options.log.error('a peer rejected this member, which lacks its recorded key', {
        'remote-peer-id': idToHex(peer),
        error: body,
      }),
    )
  }

  #report(kind: 'known' | 'unknown' | 'own', write: () => void): void {
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs - (this.#reportedAtMs.get(kind) ?? -REPORT_INTERVAL_MS) < REPORT_INTERVAL_MS) return
    this.#reportedAtMs.set(kind, nowMs)
    write()
  }
}
