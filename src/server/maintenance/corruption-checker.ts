import { DaemonError } from '../../base/errors.js'
import { failureText } from '../../base/failure-text.js'
import { goDuration } from '../../base/format/go-duration.js'
import { idToHex, type MemberId, NO_MEMBER } from '../../base/ids.js'
import type { CorruptionCheckConfig } from '../../config/server-config.js'
import type { KeyValueHash } from '../../core/mvcc/hash-kv.js'
import type { HashKvResult } from '../../core/mvcc/mvcc-store.js'
import { requestTimeoutMs } from '../../member/member-settings.js'
import type { CallOptions } from '../../net/peer/calls/cluster-discovery.js'
import { setTimeout } from '../../platform/timers.js'
import type { Log, LogFields } from '../../ports/log.js'
import { AlarmRequest } from '../../wire/rpc.js'
import { BootstrapError } from '../lifecycle/bootstrap-error.js'
import type { ServerTimers } from '../lifecycle/server-timers.js'
import { type Suspicion, suspicionsOf } from './hash-comparison.js'
import { type HashVerdict, judgeHashes } from './hash-verdict.js'
import {
  type FetchHash,
  fetchPeerHashes,
  type HashedMember,
  type KnownPeer,
  type PeerHash,
  storedMembers,
} from './peer-hashes.js'

/** Delay before a mismatch is checked again, ms. A compaction in progress may explain it. */
const RECHECK_DELAY_MS = 1000

interface CorruptionCheckerOptions {
  readonly member: HashedMember
  readonly calls: CallOptions
  readonly log: Log
  /** Default: over HTTP, with `calls`. */
  readonly askHash?: FetchHash
  /** Runs `work` after a delay in ms. Default: setTimeout. */
  readonly later?: (delayMs: number, work: () => void) => unknown
}

/**
 * Detects corruption by comparing KV hashes with the other members, as etcd does. The CORRUPT alarm
 * is raised only if a second check confirms the mismatch: a false alarm would stop the cluster.
 */
export class CorruptionChecker {
  readonly #options: CorruptionCheckerOptions
  readonly #member: HashedMember
  readonly #log: Log
  /** Compaction hashes up to this revision matched on all members. */
  #checkedRevision = 0

  constructor(options: CorruptionCheckerOptions) {
    this.#options = options
    this.#member = options.member
    this.#log = options.log
  }

  /** Schedules the leader's periodic checks. */
  run(config: CorruptionCheckConfig, timers: Pick<ServerTimers, 'every'>): void {
    const { intervalMs, compactionIntervalMs } = config
    if (intervalMs > 0) {
      this.#log.info('enabled corruption checking', {
        'local-member-id': idToHex(this.#member.id),
        interval: goDuration(intervalMs),
      })
      this.#repeat(timers, intervalMs, () => this.compareAll())
    }
    if (compactionIntervalMs > 0) {
      this.#repeat(timers, compactionIntervalMs, () => this.compareCompactions())
    }
  }

  #repeat(
    timers: Pick<ServerTimers, 'every'>,
    intervalMs: number,
    check: () => Promise<void>,
  ): void {
    let checked: HashedMember['store'] | undefined
    timers.every(intervalMs, () => {
      const { store, isLeader } = this.#member
      // A check never completes if a snapshot replaces its store, so it blocks only that store.
      if (!isLeader || checked === store) return
      checked = store
      const onFailed = (error: unknown): void =>
        this.#log.warn('failed to check hash KV', { error: failureText(error) })
      void check()
        .catch(onFailed)
        .finally(() => {
          checked = undefined
        })
    })
  }

  /**
   * The check at startup: throws a BootstrapError if a peer with the same history has different
   * data. Peers that do not respond or cannot be compared are skipped.
   */
  async checkAtStart(): Promise<void> {
    const id = idToHex(this.#member.id)
    const own = { 'local-member-id': id }
    const timeout = goDuration(requestTimeoutMs(this.#member.settings))
    this.#log.info('starting initial corruption check', { ...own, timeout })
    const local = await this.#hashNow()
    const members = await storedMembers(this.#member)
    const peers = await this.#askPeers(local.revision, members)
    const differing = peers.filter((peer) => this.#differsAtStart(local, peer))
    if (differing.length > 0) throw new BootstrapError(`${id} found data inconsistency with peers`)
    this.#log.info('initial corruption checking passed; no corruption', own)
  }

  #differsAtStart(local: HashKvResult, { id, peerUrls, response, code }: PeerHash): boolean {
    const fields = {
      'local-member-id': idToHex(this.#member.id),
      'local-member-revision': local.revision,
      'local-member-compact-revision': local.compactRevision,
      'local-member-hash': local.hash,
      'remote-peer-id': idToHex(id),
      'remote-peer-endpoints': peerUrls,
    }
    if (response === undefined) {
      const reasons: Partial<Record<NonNullable<PeerHash['code']>, string>> = {
        FUTURE_REVISION: 'cannot fetch hash from slow remote peer',
        COMPACTED: 'cannot fetch hash from remote peer; local member is behind',
        CLUSTER_ID_MISMATCH: 'cluster ID mismatch',
      }
      const reason = code === undefined ? undefined : reasons[code]
      if (reason !== undefined) this.#log.warn(reason, fields)
      return false
    }
    if (response.hash === local.hash) return false
    const isComparable = response.compactRevision === local.compactRevision
    const what = isComparable ? 'hash' : 'compact revision'
    this.#log.warn(`found different ${what} values from remote peer`, {
      ...fields,
      'remote-peer-revision': response.revision,
      'remote-peer-compact-revision': response.compactRevision,
      'remote-peer-hash': response.hash,
    })
    return isComparable
  }

  /** On the leader: compares the full KV hashes, and raises the alarm for members that differ. */
  async compareAll(): Promise<void> {
    let round = await this.#round()
    if (round.suspicions.length > 0) {
      const first = new Set(round.suspicions.map(({ id }) => id))
      await this.#pause()
      round = await this.#round()
      for (const { id, message, fields } of round.suspicions) {
        if (!first.has(id)) continue
        this.#log.warn(message, fields)
        this.#raiseAlarm(id)
      }
    }
    this.#log.info('finished peer corruption check', {
      'number-of-peers-checked': round.checkedCount,
    })
  }

  async #round(): Promise<{ suspicions: readonly Suspicion[]; checkedCount: number }> {
    const first = await this.#hashNow()
    const peers = await this.#askPeers(first.revision)
    await this.#linearized()
    const second = await this.#hashNow()
    const suspicions = suspicionsOf({ leaderId: this.#member.id, first, second, peers })
    return {
      suspicions,
      checkedCount: peers.filter(({ response }) => response !== undefined).length,
    }
  }

  /**
   * On the leader: compares the hashes recorded by compactions, newest first, until one has been
   * compared on all members. This reads no rows.
   */
  async compareCompactions(): Promise<void> {
    this.#log.info('starting compact hash check', {
      'local-member-id': idToHex(this.#member.id),
      timeout: goDuration(requestTimeoutMs(this.#member.settings)),
    })
    const hashes = this.#member.store
      .compactionHashes()
      .filter(({ revision }) => revision > this.#checkedRevision)
    let checkedCount = 0
    for (const hash of hashes) {
      checkedCount++
      if (await this.#isCompactionChecked(hash)) break
    }
    const count = { 'number-of-hashes-checked': checkedCount }
    this.#log.info('finished compaction hash check', count)
  }

  async #isCompactionChecked(local: KeyValueHash): Promise<boolean> {
    let { verdict, checkedCount, peerCount } = await this.#judgeCompaction(local)
    if (peerCount === 0) return false
    if (verdict.kind !== 'equal') {
      await this.#pause()
      ;({ verdict, checkedCount, peerCount } = await this.#judgeCompaction(local))
    }
    const revisions = { revision: local.revision, compactRevision: local.compactRevision }
    if (verdict.kind !== 'equal') {
      this.#onCompactionsDiffer(local, verdict)
      return true
    }
    const checked = { 'number-of-peers-checked': checkedCount }
    if (checkedCount === peerCount) {
      this.#log.info('successfully checked hash on whole cluster', { ...checked, ...revisions })
      this.#checkedRevision = Math.max(this.#checkedRevision, local.revision)
      return true
    }
    this.#log.warn('skipped revision in compaction hash check; was not able to check all peers', {
      ...checked,
      'number-of-peers': peerCount,
      ...revisions,
    })
    return false
  }

  async #judgeCompaction(
    local: KeyValueHash,
  ): Promise<{ verdict: HashVerdict; checkedCount: number; peerCount: number }> {
    const peers = await this.#askPeers(local.revision)
    const hashes = [{ id: this.#member.id, hash: local.hash }]
    for (const { id, response } of peers) {
      if (response?.compactRevision === local.compactRevision)
        hashes.push({ id, hash: response.hash })
    }
    const verdict = judgeHashes(hashes, peers.length + 1)
    return { verdict, checkedCount: hashes.length - 1, peerCount: peers.length }
  }

  #onCompactionsDiffer(
    local: KeyValueHash,
    { kind, members }: Exclude<HashVerdict, { kind: 'equal' }>,
  ): void {
    const leader: LogFields = {
      'leader-id': idToHex(this.#member.id),
      'leader-revision': local.revision,
      'leader-compact-revision': local.compactRevision,
      'leader-hash': local.hash,
    }
    if (kind === 'undecided') {
      this.#log.error(
        'Detected compaction hash mismatch but cannot identify the corrupted members, ' +
          'so intentionally set the memberID as 0',
        leader,
      )
      this.#raiseAlarm(NO_MEMBER)
    }
    for (const { id, hash } of members) {
      if (kind === 'minority') this.#raiseAlarm(id)
      const peer = { 'peer-hash': hash, 'peer-ids': idToHex(id) }
      const fields = { ...leader, ...peer, 'quorum-exist': kind === 'minority' }
      this.#log.error('Detected compaction hash mismatch', fields)
    }
  }

  #raiseAlarm(id: MemberId): void {
    const isKnown = this.#member.alarms
      .list(NO_MEMBER, 'CORRUPT')
      .some(({ memberId }) => memberId === id)
    if (isKnown) return
    const alarm = AlarmRequest.encode({ action: 'ACTIVATE', memberID: id, alarm: 'CORRUPT' })
    this.#member.propose('alarm', alarm, () => undefined)
  }

  #askPeers(
    revision: number,
    members: readonly KnownPeer[] = this.#member.membership.members(),
  ): Promise<readonly PeerHash[]> {
    return fetchPeerHashes(this.#member, revision, { ...this.#options, members })
  }

  /** The hash of all keys at the current revision. */
  #hashNow(): Promise<HashKvResult> {
    return new Promise((resolve, reject) => {
      const refused = this.#member.store.hashKv(0, resolve)
      if (refused !== undefined) reject(new DaemonError(refused.code))
    })
  }

  #linearized(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#member.linearize((code) =>
        code === undefined ? resolve() : reject(new DaemonError(code)),
      )
    })
  }

  #pause(): Promise<void> {
    const { later } = this.#options
    return new Promise((resolve) => {
      if (later === undefined) setTimeout(resolve, RECHECK_DELAY_MS)
      else later(RECHECK_DELAY_MS, resolve)
    })
  }
}
