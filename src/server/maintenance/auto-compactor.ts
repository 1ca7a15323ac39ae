import { goDuration } from '../../base/format/go-duration.js'
import { revision } from '../../base/ids.js'
import type { AutoCompaction } from '../../config/server-config.js'
import { RevisionAges } from '../../core/mvcc/revision-ages.js'
import type { Member } from '../../member/member.js'
import { setInterval } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'
import { CompactionRequest } from '../../wire/rpc.js'

const HOUR_MS = 3_600_000
/** Samples of the revision kept per compaction interval. */
const SAMPLES_PER_INTERVAL = 10
const REVISION_INTERVAL_MS = 300_000

/**
 * Compacts the MVCC store automatically, by age or by number of revisions. Only the leader acts.
 */
export class AutoCompactor {
  readonly #member: Member
  readonly #rule: Exclude<AutoCompaction, { kind: 'off' }>
  readonly #log: Log
  readonly #timer: NodeJS.Timeout
  #lastCompacted = 0
  #nextAtTick = 0

  constructor(member: Member, rule: Exclude<AutoCompaction, { kind: 'off' }>, log: Log) {
    this.#member = member
    this.#rule = rule
    this.#log = log
    this.#timer =
      rule.kind === 'revision'
        ? this.#compactByRevision(rule.retentionRevisions)
        : this.#compactByAge(rule.retentionMs)
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  #compactByRevision(retentionRevisions: number): NodeJS.Timeout {
    const compact = (): void => this.#compact(this.#member.currentRevision - retentionRevisions)
    return setInterval(compact, REVISION_INTERVAL_MS)
  }

  #compactByAge(retentionMs: number): NodeJS.Timeout {
    const intervalMs = Math.ceil(Math.min(retentionMs, HOUR_MS) / SAMPLES_PER_INTERVAL)
    const ages = new RevisionAges({ retentionMs, intervalMs })
    ages.record(0, this.#member.currentRevision)
    let ticks = 0
    return setInterval(() => {
      ticks++
      ages.record(ticks * intervalMs, this.#member.currentRevision)
      if (ages.expired === 0 || ticks < this.#nextAtTick) return
      this.#nextAtTick = ticks + SAMPLES_PER_INTERVAL
      this.#compact(ages.expired)
    }, intervalMs)
  }

  #compact(at: number): void {
    if (!this.#member.isLeader || at <= 0 || at === this.#lastCompacted) return
    const rule = this.#rule
    const fields = {
      revision: at,
      ...(rule.kind === 'revision'
        ? { 'revision-compaction-retention': rule.retentionRevisions }
        : { 'compact-period': goDuration(rule.retentionMs) }),
    }
    const startedMs = performance.now()
    this.#log.info(`starting auto ${rule.kind} compaction`, fields)
    const encoded = CompactionRequest.encode({ revision: revision(at) })
    this.#member.propose('compaction', encoded, (outcome) => {
      if (outcome.kind === 'applied' || outcome.code === 'COMPACTED') {
        this.#lastCompacted = at
        const took = goDuration(performance.now() - startedMs)
        this.#log.info(`completed auto ${rule.kind} compaction`, { ...fields, took })
      } else {
        this.#nextAtTick = 0
        this.#log.warn(`failed auto ${rule.kind} compaction`, { ...fields, error: outcome.code })
      }
    })
  }
}
