import type { SlicedWork } from '../../base/scheduling/sliced-work.js'
import { chargedSocketBytes, limitingCgroup } from '../../platform/process/cgroup-limit.js'
import { anonymousBytes } from '../../platform/process/memory-use.js'
import { clientSockets } from '../../platform/sockets/client-sockets.js'
import { readSocketQueues, type SocketQueues } from '../../platform/sockets/socket-queues.js'
import { monotonicMs, setTimeout } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'
import { memoryLimit } from './memory-limit.js'
import { isProcessFull, isUseHigh, type ProcessUse, stallRulesFor } from './memory-policy.js'
import { SendBacklogs } from './send-backlogs.js'

/** Interval at which the limit and its cgroup are read, ms. */
const LIMIT_CHECK_MS = 1000
/** Interval at which the cgroup's socket buffers are read while they are negligible, ms. */
const CHECK_MS = 100
/** The interval otherwise. Events for many watchers fill the headroom within a few of these. */
const FREQUENT_CHECK_MS = 25
/** Socket buffers below this fraction of the limit are left to the headroom. */
const NEGLIGIBLE_SHARE = 1 / 64
/** A connection with a shorter send queue is neither paused nor reset. */
const BACKLOG_BYTES_MIN = 64 * 1024
/**
 * Unless the cgroup's socket buffers change, the sockets are measured at these intervals, ms.
 * During a shortage, paused connections wait for the next measurement.
 */
const MEASURE_MS = 1000
const SHORTAGE_MEASURE_MS = 100
/** With very many sockets, the interval is this multiple of the time that a measurement takes. */
const MEASURE_TIME_FACTOR = 10
const MEASURE_MS_MAX = 3000

export interface SocketBufferGuardOptions {
  /** `--memory-limit`; 0 = the container's limit. */
  readonly configuredBytes: number
  readonly log: Pick<Log, 'warn'>
  /** Receives the size of the process's socket buffers, or 0 while it cannot cause a shortage. */
  readonly onMeasured?: (socketBytes: number) => void
  /** Default: whether the process has only its headroom left. */
  readonly isShortOfMemory?: () => boolean
}

/**
 * Keeps clients that do not read from filling the memory limit with socket buffers, which cgroup v2
 * charges to the container. While the process is short of memory, the guard pauses this thread's
 * connections that have a backlog, and resets the stalled ones.
 *
 * The cgroup's counter is cheap to read, but includes other processes. It therefore only decides
 * when the sockets of this process are measured.
 */
export class SocketBufferGuard {
  readonly #options: SocketBufferGuardOptions
  readonly #backlogs = new SendBacklogs()
  #cgroup: string | undefined
  #limitBytes = Number.POSITIVE_INFINITY
  #limitReadMs = Number.NEGATIVE_INFINITY
  #isShortOfMemory = false
  #timer: NodeJS.Timeout | undefined
  /** The check in flight. */
  #check: SlicedWork<number> | undefined
  /** The last measurement of the cgroup and of the process, and when the next one is due. */
  #measured: Readonly<{ chargedBytes: number; socketBytes: number; dueMs: number }> | undefined

  constructor(options: SocketBufferGuardOptions) {
    this.#options = options
  }

  /** Starts the checks. They do not keep the process alive. */
  start(): void {
    this.#schedule(CHECK_MS)
  }

  /** Ends the checks, and resumes all connections. */
  stop(): void {
    clearTimeout(this.#timer)
    this.#check?.return(0)
    this.#backlogs.resume()
  }

  #schedule(delayMs: number): void {
    this.#timer = setTimeout(() => this.#runSlice(), delayMs).unref()
  }

  #runSlice(): void {
    this.#check ??= this.#checkBuffers()
    const step = this.#check.next()
    if (step.done === true) this.#check = undefined
    this.#schedule(step.value ?? 0)
  }

  *#readQueues(): SlicedWork<SocketQueues> {
    const work = readSocketQueues(BACKLOG_BYTES_MIN)
    try {
      for (;;) {
        const step = work.next()
        if (step.done === true) return step.value
        // One event-loop iteration can write tens of megabytes, so the slices could end too late.
        if (!this.#mayHaveBecomeShort()) yield
      }
    } finally {
      // Closes the open file of a measurement that is abandoned.
      work.return({ bytes: 0, sendQueues: new Map() })
    }
  }

  /** Whether a shortage has begun, if the cgroup's growth since the last measurement is our own. */
  #mayHaveBecomeShort(): boolean {
    if (this.#isShortOfMemory || this.#cgroup === undefined) return false
    const { chargedBytes = 0, socketBytes = 0 } = this.#measured ?? {}
    const grownBytes = chargedSocketBytes(this.#cgroup) - chargedBytes
    const usedBytes = anonymousBytes() + socketBytes + grownBytes
    return isProcessFull({ limitBytes: this.#limitBytes, usedBytes }, false)
  }

  /** Returns the delay until the next check, ms. */
  *#checkBuffers(): SlicedWork<number> {
    try {
      const chargedBytes = this.#readChargedBytes()
      const limitBytes = this.#limitBytes
      const isNegligible = chargedBytes < limitBytes * NEGLIGIBLE_SHARE
      const mayBeHigh =
        !isNegligible && isUseHigh({ limitBytes, usedBytes: anonymousBytes() + chargedBytes })
      if (!mayBeHigh) this.#onUnmeasured()
      else if (this.#isMeasurementDue(chargedBytes)) yield* this.#measure(chargedBytes)
      if (this.#cgroup === undefined) return LIMIT_CHECK_MS
      return isNegligible ? CHECK_MS : FREQUENT_CHECK_MS
    } catch (error) {
      // No descriptor is free, or `/proc` is restricted. A paused connection would never resume.
      if ((error as NodeJS.ErrnoException).syscall === undefined) throw error
      this.#onUnmeasured()
      return CHECK_MS
    }
  }

  #readChargedBytes(): number {
    if (monotonicMs() - this.#limitReadMs >= LIMIT_CHECK_MS) {
      this.#cgroup = limitingCgroup()
      const limitBytes = this.#cgroup && memoryLimit(this.#options.configuredBytes)
      this.#limitBytes = limitBytes || Number.POSITIVE_INFINITY
      this.#limitReadMs = monotonicMs()
    }
    return this.#cgroup === undefined ? 0 : chargedSocketBytes(this.#cgroup)
  }

  #isMeasurementDue(chargedBytes: number): boolean {
    const last = this.#measured
    if (last === undefined || monotonicMs() >= last.dueMs) return true
    return Math.abs(chargedBytes - last.chargedBytes) >= this.#limitBytes * NEGLIGIBLE_SHARE
  }

  *#measure(chargedBytes: number): SlicedWork<void> {
    const startMs = monotonicMs()
    const { bytes, sendQueues } = yield* this.#readQueues()
    const nowMs = monotonicMs()
    this.#backlogs.update(clientSockets, sendQueues, nowMs)
    this.#onMeasured(bytes)
    const intervalMs = this.#isShortOfMemory ? SHORTAGE_MEASURE_MS : MEASURE_MS
    const slowMs = (nowMs - startMs) * MEASURE_TIME_FACTOR
    const dueMs = nowMs + Math.max(intervalMs, Math.min(slowMs, MEASURE_MS_MAX))
    this.#measured = { chargedBytes, socketBytes: bytes, dueMs }
  }

  #onUnmeasured(): void {
    if (this.#measured === undefined) return
    this.#measured = undefined
    this.#isShortOfMemory = false
    this.#backlogs.update([], new Map(), monotonicMs())
    this.#options.onMeasured?.(0)
  }

  #onMeasured(socketBytes: number): void {
    const { onMeasured, isShortOfMemory } = this.#options
    onMeasured?.(socketBytes)
    const use = { limitBytes: this.#limitBytes, usedBytes: anonymousBytes() + socketBytes }
    this.#isShortOfMemory = isShortOfMemory?.() ?? isProcessFull(use, this.#isShortOfMemory)
    const mayHelp = isUseHigh(use) && socketBytes >= use.limitBytes * NEGLIGIBLE_SHARE
    if (this.#isShortOfMemory && mayHelp) {
      this.#backlogs.pause()
      this.#resetStalled(use, socketBytes)
    } else this.#backlogs.resume()
  }

  #resetStalled(use: ProcessUse, socketBytes: number): void {
    const { limitBytes } = use
    let [connections, freedBytes] = [0, 0]
    for (const { stallMs, excessBytes } of stallRulesFor(use)) {
      const wantedBytes = Math.min(excessBytes, socketBytes - limitBytes * NEGLIGIBLE_SHARE)
      const reset = this.#backlogs.resetStalled(monotonicMs() - stallMs, wantedBytes - freedBytes)
      connections += reset.count
      freedBytes += reset.bytes
    }
    if (connections === 0) return
    this.#options.log.warn('short of memory; reset the connections of clients that do not read', {
      connections,
      'freed-bytes': freedBytes,
      'socket-bytes': socketBytes,
      'limit-bytes': limitBytes,
    })
  }
}
