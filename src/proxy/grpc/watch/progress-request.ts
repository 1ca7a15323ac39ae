import { revision } from '../../../base/ids.js'
import { setTimeout } from '../../../platform/timers.js'
import * as rpc from '../../../wire/rpc.js'

/** A member ignores a progress request while a watch is catching up, so the request is repeated. */
const RETRY_INTERVAL_MS = 200
/** After this many attempts the client gets no response, as it would get none from that member. */
const ATTEMPTS_MAX = 25
/** The watch id of a response that is for all watches of a stream. */
const ALL_WATCHES = -1

/** What a progress request needs to know about one client watch. */
export interface WatchProgress {
  readonly id: number
  readonly startRevision: number
  /** All events up to this revision have been sent to the client. */
  readonly syncedRevision: number
  /** The revision of the last event that was sent to the client; 0 = none. */
  readonly eventRevision: number
}

interface ProgressRequestOptions<Watch extends WatchProgress> {
  /** The current watches of the client's stream. */
  readonly watches: () => Iterable<Watch>
  /** Requests a progress notification for the upstream watch. */
  readonly ask: (watch: Watch) => void
  readonly send: (response: rpc.WatchResponse) => void
}

/**
 * Serves the progress requests of one client stream. Its watches belong to different upstream
 * watches, so the response waits until each of them has reached the revision of the request.
 */
export class ProgressRequest<Watch extends WatchProgress> {
  readonly #options: ProgressRequestOptions<Watch>
  /** The header of the cluster at the pending request. */
  #header: rpc.ResponseHeader | undefined
  /** The watches that were behind at the last scan. `check` runs once for each that catches up. */
  #behind: Watch[] = []
  #timer: NodeJS.Timeout | undefined

  constructor(options: ProgressRequestOptions<Watch>) {
    this.#options = options
  }

  /** Starts a request. One that is still pending shares its response. */
  start(header: rpc.ResponseHeader): void {
    this.cancel()
    this.#header = header
    // Ask even for watches that have reached that revision, which may be an old one.
    for (const watch of this.#options.watches()) this.#options.ask(watch)
    this.#attempt(1)
  }

  cancel(): void {
    clearTimeout(this.#timer)
    this.#header = undefined
    this.#behind = []
  }

  /** Responds if a request is pending and all watches have reached its revision. */
  check(): void {
    const header = this.#header
    if (header === undefined) return
    this.#behind.length = this.#behind.findLastIndex((watch) => isBehind(watch, header)) + 1
    if (this.#behind.length === 0)
      this.#behind = [...this.#options.watches()].filter((watch) => isBehind(watch, header))
    if (this.#behind.length > 0) return
    this.cancel()
    this.#respond(header)
  }

  #attempt(count: number): void {
    // Scan again, because a cancelled watch never catches up.
    this.#behind = []
    this.check()
    const header = this.#header
    if (header === undefined) return
    if (count > ATTEMPTS_MAX) {
      this.cancel()
      return
    }
    const { ask, watches } = this.#options
    for (const watch of watches()) if (isBehind(watch, header)) ask(watch)
    this.#timer = setTimeout(() => this.#attempt(count + 1), RETRY_INTERVAL_MS)
  }

  /**
   * Clients resume after the revision of a notification. If the revision that all watches have
   * reached would move one of them back, each watch gets its own notification instead.
   */
  #respond(header: rpc.ResponseHeader): void {
    const notify = (watchId: number, at: number): void =>
      this.#options.send(
        rpc.WatchResponse.create({ header: { ...header, revision: revision(at) }, watchId }),
      )
    const all = [...this.#options.watches()]
    if (all.length === 0) return
    const common = all.reduce((min, one) => Math.min(min, reachedBy(one, header)), Infinity)
    if (all.every((one) => one.eventRevision <= common && one.startRevision <= common + 1)) {
      notify(ALL_WATCHES, common)
      return
    }
    for (const watch of all) {
      const reached = reachedBy(watch, header)
      if (watch.startRevision <= reached + 1) notify(watch.id, reached)
    }
  }
}

/** The revision up to which the client has all events. A watch has none before its start. */
const reachedBy = (watch: WatchProgress, header: rpc.ResponseHeader): number =>
  Math.max(watch.syncedRevision, Math.min(watch.startRevision - 1, header.revision))

const isBehind = (watch: WatchProgress, header: rpc.ResponseHeader): boolean =>
  reachedBy(watch, header) < header.revision
