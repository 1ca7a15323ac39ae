import { revision } from '../../../base/ids.js'
import { MAY_MOVE_HEADER } from '../../../base/redirect-headers.js'
import type { EtcdClient } from '../../../client/client.js'
import { ClientError } from '../../../client/client-error.js'
import type { Watch } from '../../../client/watch/watch.js'
import type { Event } from '../../../wire/mvccpb.js'
import * as rpc from '../../../wire/rpc.js'
import type { KeyNamespace } from '../upstream/key-namespace.js'
import { type Caller, userOf } from '../upstream/upstream.js'
import { ResponseBatcher } from './response-batcher.js'
import { SharedEvents } from './shared-events.js'

/** The watch id of the response to a progress request. */
const ALL_WATCHES = -1

/** One watch of a client. */
export interface Receiver {
  /** The minimum revision of the next event; 0 = events after the watch is created. */
  readonly nextRevision: number
  /** The events are valid only during the call. */
  receive(response: rpc.WatchResponse, events?: SharedEvents): void
  /** The cluster was restored, so the position of this watch means nothing any more. */
  onRestore(): void
  /** A member responded to a progress request: all events up to this revision were received. */
  onProgress(revision: number): void
}

interface BroadcastOptions {
  readonly client: EtcdClient
  readonly namespace: KeyNamespace
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
  readonly prevKv: boolean
  readonly nextRevision: number
  /** Its user must have permission to read the keys. */
  readonly caller: Caller
  /** All receivers have got a response. `from` was `nextRevision` before that response. */
  readonly onResponse: (broadcast: WatchBroadcast, from: number) => void
  /** The watch has ended. `unaffected` are the receivers that need another upstream watch. */
  readonly onEnd: (broadcast: WatchBroadcast, unaffected: Receiver[]) => void
}

/**
 * One upstream watch whose responses are fanned out to many client watches. It resumes from its
 * revision when a connection breaks.
 */
export class WatchBroadcast {
  readonly receivers = new Set<Receiver>()
  readonly #options: BroadcastOptions
  #nextRevision: number
  #created: rpc.WatchResponse | undefined
  #watch: Watch | undefined
  #isStopped = false
  #isAskingProgress = false

  constructor(options: BroadcastOptions) {
    this.#options = options
    this.#nextRevision = options.nextRevision
  }

  get nextRevision(): number {
    return this.#nextRevision
  }

  /** Whether a member has confirmed the watch. */
  get isCreated(): boolean {
    return this.#created !== undefined
  }

  /**
   * Adds a receiver, unless it needs events that this watch has already passed. If the watch is
   * already created, the receiver gets the stored creation response immediately.
   */
  maybeAdd(receiver: Receiver): boolean {
    const { nextRevision } = receiver
    const isBehind = this.#nextRevision > nextRevision
    if (isBehind || (this.#nextRevision <= 0 && nextRevision !== this.#nextRevision)) return false
    this.receivers.add(receiver)
    if (this.#created !== undefined) receiver.receive(this.#created)
    return true
  }

  start(): void {
    const { client, namespace, key, rangeEnd, prevKv, caller } = this.#options
    const range = namespace.outerRange({ key, rangeEnd })
    const startRevision = revision(this.#nextRevision)
    const wanted = { ...range, startRevision, progressNotify: true, prevKv }
    // Let an unhealthy member end this watch. The proxy's clients cannot leave that member
    // themselves, because a new watch of theirs would join this one.
    const movable = client.endpoints.length > 1 ? { [MAY_MOVE_HEADER]: 'true' } : {}
    this.#watch = client.watch(wanted, { metadata: { ...userOf(caller).metadata, ...movable } })
    this.#watch.onStoreReset(() => {
      for (const receiver of this.receivers) receiver.onRestore()
    })
    void this.#follow(this.#watch)
  }

  /** Asks the member for a progress notification, once for concurrent callers. */
  requestProgress(): void {
    if (this.#isAskingProgress) return
    this.#isAskingProgress = true
    const reset = (): void => {
      this.#isAskingProgress = false
    }
    // If the watch fails, its receivers are cancelled.
    this.#watch?.requestProgress().then(reset, reset)
  }

  /** Ends the watch; receivers get nothing more. */
  stop(): void {
    this.#isStopped = true
    this.#watch?.cancel()
  }

  async #follow(watch: Watch): Promise<void> {
    const batcher = new ResponseBatcher((response) => this.#receive(response))
    try {
      const created = await watch.created()
      if (!created.canceled) this.#receive(created)
      for await (const response of watch) {
        batcher.add(response)
        // Drop the events, because the suspended loop retains the response until the next response,
        // which may never come.
        Object.assign(response, { events: [] })
      }
    } catch (error) {
      const cancelReason = ClientError.from(error).message
      batcher.add(rpc.WatchResponse.create({ canceled: true, cancelReason }))
    }
  }

  #receive(outer: rpc.WatchResponse): void {
    if (this.#isStopped) return
    // The watch does not advance: older servers respond before all events are sent.
    if (outer.watchId === ALL_WATCHES && !outer.created && !outer.canceled) {
      for (const receiver of this.receivers) receiver.onProgress(outer.header?.revision ?? 0)
      return
    }
    const { namespace, onResponse, onEnd } = this.#options
    const events: readonly Event[] = namespace.isEmpty
      ? outer.events
      : outer.events.map((event) => namespace.innerEvent(event))
    const response = { ...outer, events }
    const from = Math.max(0, this.#nextRevision)
    const at = outer.header?.revision ?? 0
    // A watch that starts in the past keeps its start until the first event. While it catches up,
    // the revision in a response's header is ahead of its events.
    const last = events.at(-1)?.kv?.modRevision
    if (last !== undefined) this.#nextRevision = last + 1
    else if (!outer.created || this.#nextRevision === 0) this.#nextRevision = at + 1
    if (outer.created) this.#created = response
    const shared = new SharedEvents(events)
    const unaffected: Receiver[] = []
    const { compactRevision } = outer
    for (const receiver of this.receivers) {
      const { nextRevision } = receiver
      // The upstream watch may have started at a compacted revision, although a receiver that
      // joined it needs only later revisions.
      if (compactRevision > from && nextRevision >= compactRevision) unaffected.push(receiver)
      else receiver.receive(response, shared)
    }
    if (outer.canceled) {
      this.stop()
      onEnd(this, unaffected)
    } else if (!this.#isStopped) onResponse(this, from)
  }
}
