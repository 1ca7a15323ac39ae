import { errors } from '../../base/errors.js'
import type { Revision } from '../../base/ids.js'
import type { CalledMethod } from '../../net/grpc/client-channel.js'
import { STATUS } from '../../net/grpc/status.js'
import { monotonicMs, setTimeout } from '../../platform/timers.js'
import type { Encodable } from '../../wire/codec.js'
import type { WatchRequest, WatchResponse } from '../../wire/rpc.js'
import type { Calls } from '../calls.js'
import { bareReason, ClientError } from '../client-error.js'
import { METHODS } from '../methods.js'
import { recoveryOf } from '../recovery.js'
import type { StreamMetadata } from '../shared-by-metadata.js'
import { checkProgressSupport, checkProxyProgressSupport } from './progress-support.js'
import { type Watcher, WatchStream } from './watch-stream.js'

/** Bounds of the exponential backoff before a stream is reopened. */
const BACKOFF_MS_MIN = 10
const BACKOFF_MS_MAX = 1000
/** Servers limit the watches per stream. Further watches get another stream. */
const WATCHES_PER_STREAM_MAX = 10_000
/** Timeout of the read that checks a revision. */
const CHECK_TIMEOUT_MS = 5000

/** The Watch method with a response decoder of the caller's choice. */
export type WatchMethod = CalledMethod<Encodable<typeof WatchRequest>, WatchResponse>

/**
 * Multiplexes the watches with equal metadata over one stream, because servers limit the streams
 * per connection. A broken stream is reopened for all of its watches.
 */
export class WatchGroup {
  readonly #calls: Calls
  readonly #metadata: StreamMetadata
  readonly #watchesPerStreamMax: number
  readonly #method: WatchMethod
  readonly #streams = new Set<WatchStream>()
  readonly #streamOf = new Map<Watcher, WatchStream>()
  /** Watchers that wait for the next stream. */
  readonly #waiting = new Set<Watcher>()
  readonly #checks = new Map<Revision, Promise<boolean | undefined>>()
  /**
   * For each watcher that is being retried with a checked token, the time at which it was denied.
   */
  readonly #deniedMs = new WeakMap<Watcher, number>()
  #reopening: NodeJS.Timeout | undefined
  #backoffMs = BACKOFF_MS_MIN

  constructor(
    calls: Calls,
    metadata: StreamMetadata,
    watchesPerStreamMax = WATCHES_PER_STREAM_MAX,
    method: WatchMethod = METHODS.watch,
  ) {
    this.#calls = calls
    this.#method = method
    this.#metadata = metadata
    this.#watchesPerStreamMax = watchesPerStreamMax
  }

  get isIdle(): boolean {
    return this.#streamOf.size === 0 && this.#waiting.size === 0
  }

  add(watcher: Watcher): void {
    if (this.#reopening === undefined) this.#assign(watcher)
    else this.#waiting.add(watcher)
  }

  /** A stream closes when its last watcher is removed. */
  remove(watcher: Watcher): void {
    this.#waiting.delete(watcher)
    const stream = this.#streamOf.get(watcher)
    this.#streamOf.delete(watcher)
    stream?.remove(watcher)
    if (stream?.size === 0) stream.end()
    if (!this.isIdle) return
    clearTimeout(this.#reopening)
    this.#reopening = undefined
  }

  async hasReliableProgress(watcher: Watcher): Promise<boolean> {
    return (await this.#streamOf.get(watcher)?.hasReliableProgress()) === true
  }

  requestProgress(watcher: Watcher): void {
    this.#streamOf.get(watcher)?.requestProgress(watcher)
  }

  /**
   * Whether the cluster has reached a revision, by a linearizable read of a key that the caller may
   * read. Undefined if the read fails. Watches that resume together share one read.
   */
  hasReached(revision: Revision, key: Uint8Array): Promise<boolean | undefined> {
    const check = this.#checks.get(revision) ?? this.#check(revision, key)
    this.#checks.set(revision, check)
    return check
  }

  async #check(revision: Revision, key: Uint8Array): Promise<boolean | undefined> {
    const options = { ...this.#metadata, timeoutMs: CHECK_TIMEOUT_MS }
    try {
      await this.#calls.unary(METHODS.range, { key, revision, countOnly: true }, options)
      return true
    } catch (error) {
      const { code } = ClientError.from(error)
      if (code === 'FUTURE_REVISION') return false
      return code === 'COMPACTED' ? true : undefined
    } finally {
      this.#checks.delete(revision)
    }
  }

  #assign(watcher: Watcher): void {
    const isSuitable = ({ size, openedMs }: WatchStream): boolean =>
      size < this.#watchesPerStreamMax && openedMs >= (this.#deniedMs.get(watcher) ?? 0)
    const stream = [...this.#streams].find(isSuitable) ?? this.#open()
    this.#streamOf.set(watcher, stream)
    stream.add(watcher)
  }

  #open(): WatchStream {
    const stream: WatchStream = new WatchStream({
      stream: this.#calls.stream(this.#method, this.#metadata, (hasAlternative) =>
        hasAlternative ? stream.end() : stream.interrupt(),
      ),
      maybeRetry: (watcher, response) => this.#maybeRetry(stream, watcher, response),
      checkProgressSupport: (id) => checkProgressSupport(this.#calls, this.#metadata, id),
      checkProxyProgressSupport: () => checkProxyProgressSupport(this.#calls, this.#metadata),
      onEnd: (remaining, error) => this.#onEnd(stream, remaining, error),
    })
    this.#streams.add(stream)
    return stream
  }

  #maybeRetry(stream: WatchStream, watcher: Watcher, response: WatchResponse): boolean {
    const reason = bareReason(response.cancelReason)
    // etcd 3.4 reports a missing or expired token as a permission error.
    const isDenied = response.created && reason === errors.PERMISSION_DENIED.message
    if (
      this.#calls.isTokenRejected(reason, stream.openedMs, this.#metadata) ||
      (isDenied && this.#calls.hasOldToken(stream.openedMs))
    ) {
      stream.end()
      return true
    }
    if (!watcher.tracksStore) return false
    if (isDenied) {
      // The denial may be real, so retry only this watcher, once, on a new stream. The other
      // watches are not disturbed.
      if (this.#deniedMs.has(watcher) || !this.#calls.maybeCheckToken(watcher.wanted.key))
        return false
      this.#deniedMs.set(watcher, monotonicMs())
    } else if (!watcher.wasEstablished || recoveryOf(reason) !== 'retry') return false
    this.#backoffMs = isDenied ? BACKOFF_MS_MIN : BACKOFF_MS_MAX
    this.remove(watcher)
    this.#retryLater(watcher)
    return true
  }

  #onEnd(stream: WatchStream, remaining: readonly Watcher[], error: ClientError | undefined): void {
    this.#streams.delete(stream)
    for (const watcher of remaining) this.#streamOf.delete(watcher)
    if (error?.status === STATUS.RESOURCE_EXHAUSTED) this.#backoffMs = BACKOFF_MS_MAX
    for (const watcher of remaining) {
      this.#deniedMs.delete(watcher)
      if (error === undefined || this.#resumes(stream, watcher, error)) this.#retryLater(watcher)
      else watcher.onFailed(error)
    }
  }

  #resumes({ openedMs }: WatchStream, watcher: Watcher, error: ClientError): boolean {
    if (error.code === 'NO_LEADER') return watcher.failsOver
    if (this.#calls.isTokenRejected(error.message, openedMs, this.#metadata)) return true
    if (error.status === STATUS.CANCELLED) return false
    return this.#calls.reopensAfter(error, watcher.wasEstablished)
  }

  #retryLater(watcher: Watcher): void {
    this.#waiting.add(watcher)
    watcher.onInterrupted()
    if (this.#waiting.size === 0 || this.#reopening !== undefined) return
    this.#reopening = setTimeout(() => this.#reopen(), this.#backoffMs)
    this.#backoffMs = Math.min(this.#backoffMs * 2, BACKOFF_MS_MAX)
  }

  #reopen(): void {
    this.#reopening = undefined
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const watcher of waiting) this.#assign(watcher)
  }

  /** A watch was established, which resets the backoff. */
  onWatching(watcher: Watcher): void {
    this.#backoffMs = BACKOFF_MS_MIN
    // If the retry after a denial has succeeded, the older streams have an invalid token.
    const deniedMs = this.#deniedMs.get(watcher) ?? 0
    this.#deniedMs.delete(watcher)
    for (const stream of this.#streams) if (stream.openedMs < deniedMs) stream.end()
  }
}
