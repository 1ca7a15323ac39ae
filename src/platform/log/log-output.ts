import { failureText } from '../../base/failure-text.js'
import { redactUrlPasswords } from '../../base/format/redact-url-passwords.js'
import { setTimeout } from '../timers.js'
import type { LogSink } from './log-sink.js'

/** Queue limit for a stalled output. Further lines are dropped. */
const PENDING_BYTES_MAX = 1024 * 1024
/** Retry delays. A slow reader catches up soon; a full disk or a broken pipe rarely recovers. */
const READER_RETRY_MS = 50
const FAILURE_RETRY_MS = 1000
/** How long an exiting process waits for a slow reader. */
const FLUSH_MS = 1000
const FLUSH_STEP_MS = 10
/** Minimum interval between reports, for a disk that is intermittently full. */
const REPORT_INTERVAL_MS = 60_000

interface LogOutputEvents {
  /**
   * Lines are being queued or dropped. Called once until `onResumed`, and at most once a minute.
   */
  onStalled(error: string): void
  /** The queue has drained. `lostLines` were dropped since the previous call. */
  onResumed(lostLines: number): void
}

interface PendingLine {
  /** The part that the sink has not accepted yet. */
  bytes: Uint8Array
  readonly onWritten: (() => void) | undefined
}

const WOULD_BLOCK = Object.assign(new Error('no room'), { code: 'EAGAIN' })
const isFull = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === 'EAGAIN'

/**
 * One output of the server log. A failed write never reaches the caller: the line is queued and
 * retried, or dropped and counted if the queue is full. Order is preserved, and a partly written
 * line is finished first.
 */
export class LogOutput {
  readonly #sink: LogSink
  readonly #events: LogOutputEvents
  readonly #pending: PendingLine[] = []
  #pendingBytes = 0
  #lostLines = 0
  /** Lines dropped since the queue was last empty. */
  #lostNow = 0
  #isReported = false
  #reportedMs = Number.NEGATIVE_INFINITY
  #retry: NodeJS.Timeout | undefined

  constructor(sink: LogSink, events: LogOutputEvents) {
    this.#sink = sink
    this.#events = events
  }

  /** Lines lost since the start. */
  get lostLines(): number {
    return this.#lostLines
  }

  /** Bytes in the queue. */
  get waitingBytes(): number {
    return this.#pendingBytes
  }

  /**
   * Every line of the server log and the audit log passes here, so passwords are masked here.
   * `onWritten` runs once the kernel has the line. Such a line is never dropped, so the caller must
   * bound the queue.
   */
  write(line: string, onWritten?: () => void): void {
    const bytes = Buffer.from(redactUrlPasswords(line))
    // After one dropped line, drop all until the queue drains: one gap rather than many.
    const isOverflow = this.#lostNow > 0 || this.#pendingBytes + bytes.length > PENDING_BYTES_MAX
    if (isOverflow && onWritten === undefined) {
      this.#drop()
      return
    }
    this.#pending.push({ bytes, onWritten })
    this.#pendingBytes += bytes.length
    if (this.#retry === undefined) this.#drain()
  }

  /** Drains the queue before exit. Waits briefly for a slow reader, but not for a full disk. */
  flush(): void {
    for (let waitedMs = 0; this.#pending.length > 0; waitedMs += FLUSH_STEP_MS) {
      const error = this.#writePending()
      if (error !== undefined && (!isFull(error) || waitedMs >= FLUSH_MS)) break
      if (error !== undefined) {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FLUSH_STEP_MS)
      }
    }
    this.#sink.flush?.()
  }

  #drop(): void {
    this.#lostLines++
    this.#lostNow++
    if (this.#lostNow === 1) this.#report('the reader is not keeping up')
  }

  /** Returns the error that stopped it, or undefined if the queue is empty. */
  #writePending(): unknown {
    let written = 0
    try {
      for (let line = this.#pending[0]; line !== undefined; line = this.#pending[written]) {
        const { bytes } = line
        const taken = this.#sink.write(bytes)
        if (taken === 0) return WOULD_BLOCK
        this.#pendingBytes -= taken
        if (taken < bytes.length) line.bytes = bytes.subarray(taken)
        else written++
      }
      return undefined
    } catch (error) {
      return error
    } finally {
      for (const { onWritten } of this.#pending.splice(0, written)) {
        if (onWritten === undefined) continue
        if (this.#sink.whenWritten === undefined) onWritten()
        else this.#sink.whenWritten(onWritten)
      }
    }
  }

  #drain(): void {
    const error = this.#writePending()
    if (error !== undefined) {
      this.#retry = setTimeout(
        () => {
          this.#retry = undefined
          this.#drain()
        },
        isFull(error) ? READER_RETRY_MS : FAILURE_RETRY_MS,
      ).unref()
      if (!isFull(error)) this.#report(failureText(error))
      return
    }
    if (!this.#isReported && this.#lostNow === 0) return
    const lost = this.#lostNow
    this.#lostNow = 0
    this.#isReported = false
    this.#events.onResumed(lost)
  }

  #report(error: string): void {
    const nowMs = performance.now()
    if (this.#isReported || nowMs - this.#reportedMs < REPORT_INTERVAL_MS) return
    this.#isReported = true
    this.#reportedMs = nowMs
    this.#events.onStalled(error)
  }
}
