import type { LogIndex } from '../../base/ids.js'
import type { Entry } from '../../wire/raftpb.js'
import type { MemberOptions } from '../member-options.js'
import type { Leadership } from '../raft/leadership.js'

/** A write is slow if it takes this many times as long as the followers took to commit it... */
const SLOW_FACTOR = 4
/** ...and at least this much longer, ms. A smaller gain is not worth an election. */
const SLOW_EXTRA_MS_MIN = 25
/** A verdict needs this many samples, from at least this many election timeouts. */
const WINDOW_SAMPLES_MIN = 10
const WINDOW_TIMEOUTS_MIN = 5
/** The disk is slow if at least this fraction of the samples is. */
const SLOW_SHARE_MIN = 0.8

interface Sample {
  readonly index: LogIndex
  readonly startedMs: number
  /** When the followers committed the write without the leader. */
  committedMs: number | undefined
}

interface SlowDiskDetectorOptions extends Pick<MemberOptions, 'clock' | 'node' | 'settings'> {
  readonly leadership: Pick<Leadership, 'isLeader'>
}

/**
 * Compares a leader's disk with its followers' disks, on at most one WAL write per tick. They all
 * write the same entries, so a burst of writes or equally slow disks do not make a sample slow.
 */
export class SlowDiskDetector {
  readonly #options: SlowDiskDetectorOptions
  #isSampleDue = false
  #sample: Sample | undefined
  #window = { startedMs: 0, endedMs: 0, count: 0, slowCount: 0 }

  constructor(options: SlowDiskDetectorOptions) {
    this.#options = options
  }

  /** Called when a WAL write starts. Call the returned function, if any, when it has completed. */
  onWrite(entries: readonly Entry[]): (() => void) | undefined {
    const last = this.#isSampleDue ? entries.at(-1) : undefined
    if (last === undefined) return undefined
    const startedMs = this.#options.clock.monotonicMs()
    const sample: Sample = { index: last.index, startedMs, committedMs: undefined }
    this.#isSampleDue = false
    this.#sample = sample
    return () => this.#record(sample)
  }

  /** Called after Raft has handled a message from a peer. */
  onMessage(): void {
    const sample = this.#sample
    if (sample !== undefined && this.#options.node.committed >= sample.index)
      sample.committedMs ??= this.#options.clock.monotonicMs()
  }

  /** Called each `tickMs`. Returns true when a window of samples has found the disk slow. */
  tick(): boolean {
    const { leadership, settings } = this.#options
    const { startedMs, endedMs, count, slowCount } = this.#window
    this.#isSampleDue = leadership.isLeader && this.#sample === undefined
    const isComplete =
      count >= WINDOW_SAMPLES_MIN &&
      endedMs - startedMs >= WINDOW_TIMEOUTS_MIN * settings.electionTimeoutMs
    if (isComplete || !leadership.isLeader) this.#window.count = 0
    return isComplete && leadership.isLeader && slowCount >= SLOW_SHARE_MIN * count
  }

  #record({ startedMs, committedMs }: Sample): void {
    const nowMs = this.#options.clock.monotonicMs()
    const ownMs = nowMs - startedMs
    const followersMs = (committedMs ?? nowMs) - startedMs
    this.#sample = undefined
    if (this.#window.count === 0) this.#window = { startedMs, endedMs: 0, count: 0, slowCount: 0 }
    this.#window.endedMs = nowMs
    this.#window.count++
    if (ownMs >= Math.max(SLOW_FACTOR * followersMs, followersMs + SLOW_EXTRA_MS_MIN))
      this.#window.slowCount++
  }
}
