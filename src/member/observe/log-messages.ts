import { bytesFromLatin1 } from '../../base/bytes/latin1.js'
import { errors } from '../../base/errors.js'
import { goDuration } from '../../base/format/go-duration.js'
import { humanSize } from '../../base/format/human-size.js'
import { idToHex, type MemberId, NO_MEMBER, type Revision, type Term } from '../../base/ids.js'
import { SERVER_VERSION } from '../../base/version.js'
import type { ApplyOutcome } from '../../core/apply/outcome.js'
import { formatVersion, shortVersion, type Version } from '../../core/membership/cluster-version.js'
import type { RangeOptions } from '../../core/mvcc/range/range-order.js'
import type { Log, LogFields } from '../../ports/log.js'
import { compactText } from '../../wire/compact-text.js'
import type { V3Request } from '../../wire/raft-envelope.js'
import { InternalRaftRequest, RequestHeader } from '../../wire/raft-request.js'
import { type AlarmRequest, RangeRequest } from '../../wire/rpc.js'
import type { MemberSettings } from '../member-settings.js'
import { appliedResponseText } from './response-text.js'

interface StoreSize {
  readonly sizeBytes: number
  readonly inUseBytes: number
}

const sizeFields = ({ sizeBytes, inUseBytes }: StoreSize): LogFields => ({
  'current-db-size-bytes': sizeBytes,
  'current-db-size': humanSize(sizeBytes),
  'current-db-size-in-use-bytes': inUseBytes,
  'current-db-size-in-use': humanSize(inUseBytes),
})

/** Logs operational events with etcd's messages, which alerts and runbooks match on. */
export class LogMessages {
  readonly #log: Log
  readonly #id: string
  readonly #warningApplyMs: number

  constructor(log: Log, id: MemberId, settings: MemberSettings) {
    this.#log = log
    this.#id = idToHex(id)
    this.#warningApplyMs = settings.warningApplyMs
    this.#quota(settings.quotaBytes)
  }

  #quota(bytes: number): void {
    if (Number.isFinite(bytes)) {
      const fields = { 'quota-size-bytes': bytes, 'quota-size': humanSize(bytes) }
      this.#log.info('enabled backend quota', { 'quota-name': 'v3-applier', ...fields })
    } else this.#log.info('disabled backend quota', { 'quota-name': 'v3-applier' })
  }

  leaderChanged(before: MemberId, now: MemberId, term: Term): void {
    const [from, to] = [idToHex(before), idToHex(now)]
    const own = `raft.node: ${this.#id}`
    const fields = { logger: 'raft' }
    if (before === NO_MEMBER) this.#log.info(`${own} elected leader ${to} at term ${term}`, fields)
    else if (now === NO_MEMBER) this.#log.info(`${own} lost leader ${from} at term ${term}`, fields)
    else this.#log.info(`${own} changed leader from ${from} to ${to} at term ${term}`, fields)
  }

  alarmApplied({ action, alarm, memberID }: AlarmRequest): void {
    const fields = { alarm, from: idToHex(memberID) }
    if (action === 'ACTIVATE') this.#log.warn('alarm raised', fields)
    else if (action === 'DEACTIVATE') this.#log.warn('alarm disarmed', fields)
  }

  versionLowered(before: Version, now: Version): void {
    this.#log.info('Cluster version downgrade detected, forcing snapshot', {
      'prev-cluster-version': formatVersion(before),
      'new-cluster-version': formatVersion(now),
    })
  }

  readyToDowngrade(target: string): void {
    const fields = { 'target-version': target, 'server-version': SERVER_VERSION }
    this.#log.info('The server is ready to downgrade', fields)
  }

  /** An installed snapshot may have changed the cluster version. */
  clusterVersionRestored(before: Version | undefined, now: Version | undefined): void {
    if (now === undefined) return
    const version = shortVersion(now)
    if (before !== undefined && shortVersion(before) === version) return
    this.#log.info('enabled capabilities for version', { 'cluster-version': version })
  }

  compactionScheduled(revision: number): void {
    this.#log.info('compact tree index', { revision })
  }

  /** `hash` is the compaction hash, if one was computed. */
  compacted(revision: Revision, tookMs: number, size: StoreSize, hash?: number): void {
    this.#log.info('finished scheduled compaction', {
      'compact-revision': revision,
      took: goDuration(tookMs),
      ...(hash !== undefined && { hash }),
      ...sizeFields(size),
    })
  }

  defragmenting(size: StoreSize): void {
    this.#log.info('defragmenting', sizeFields(size))
  }

  defragmented(before: StoreSize, now: StoreSize, tookMs: number): void {
    this.#log.info('finished defragmenting directory', {
      'current-db-size-bytes-diff': now.sizeBytes - before.sizeBytes,
      'current-db-size-in-use-bytes-diff': now.inUseBytes - before.inUseBytes,
      ...sizeFields(now),
      took: goDuration(tookMs),
    })
  }

  slowRange(
    request: RangeOptions,
    { key, end = '' }: Readonly<{ key: string; end?: string }>,
    tookMs: number,
    response: string,
  ): void {
    const keys = { key: bytesFromLatin1(key), rangeEnd: bytesFromLatin1(end) }
    this.#log.warn('apply request took too long', {
      took: goDuration(tookMs),
      'expected-duration': goDuration(this.#warningApplyMs),
      prefix: 'read-only range ',
      request: compactText(RangeRequest, { ...request, ...keys }),
      response,
    })
  }

  slowApply(entry: V3Request, outcome: ApplyOutcome, tookMs: number): void {
    this.#log.warn('apply request took too long', {
      took: goDuration(tookMs),
      'expected-duration': goDuration(this.#warningApplyMs),
      prefix: '',
      ...appliedFields(entry, outcome),
    })
  }

  failedApply(entry: V3Request, outcome: ApplyOutcome, tookMs: number): void {
    const fields = appliedFields(entry, outcome)
    this.#log.warn('failed to apply request', { took: goDuration(tookMs), ...fields })
  }
}

function appliedFields(
  { header, operation, request }: V3Request,
  outcome: ApplyOutcome,
): LogFields {
  const empty = InternalRaftRequest.decode(new Uint8Array())
  const shownHeader = header === undefined ? '' : compactText(RequestHeader, header)
  const shownRequest = compactText(InternalRaftRequest, { ...empty, [operation]: request })
  return {
    request: `header:<${shownHeader}> ${shownRequest}`,
    response: appliedResponseText(operation, outcome) ?? '',
    ...(outcome.kind === 'failed' && { error: errors[outcome.code].message }),
  }
}
