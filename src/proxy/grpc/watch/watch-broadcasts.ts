import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import type { EtcdClient } from '../../../client/client.js'
import type { ProxyMetrics } from '../proxy-metrics.js'
import type { KeyNamespace } from '../upstream/key-namespace.js'
import type { Caller } from '../upstream/upstream.js'
import { type Receiver, WatchBroadcast } from './watch-broadcast.js'

/** An upstream watch with this many receivers is not merged into another. */
const MERGED_RECEIVERS_MAX = 5

interface WatchTarget {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
  /**
   * Whether previous values are requested. Only watches that want them request them, because a
   * member cancels a watch whose previous values do not fit into its memory.
   */
  readonly prevKv: boolean
  readonly caller: Caller
}

interface WatchBroadcastsOptions {
  readonly client: EtcdClient
  readonly namespace: KeyNamespace
  readonly metrics: ProxyMetrics
}

/** All upstream watches. Clients that watch the same target as the same user share one. */
export class WatchBroadcasts {
  readonly #options: WatchBroadcastsOptions
  readonly #groups = new Map<string, Set<WatchBroadcast>>()
  readonly #subscriptions = new Map<
    Receiver,
    { readonly broadcast: WatchBroadcast; readonly name: string }
  >()

  constructor(options: WatchBroadcastsOptions) {
    this.#options = options
  }

  add(receiver: Receiver, target: WatchTarget): void {
    const { client, namespace, metrics } = this.#options
    const range = `${latin1FromBytes(target.key)}\0${latin1FromBytes(target.rangeEnd)}`
    const token = target.caller?.metadata('token') ?? ''
    const name = `${token}\0${target.prevKv}\0${target.key.length}\0${range}`
    const group = this.#groups.get(name) ?? new Set()
    this.#groups.set(name, group)
    for (const broadcast of group) {
      // The receiver may remove itself on the immediate creation response, so register it first.
      this.#subscriptions.set(receiver, { broadcast, name })
      if (broadcast.maybeAdd(receiver)) {
        metrics.watchersShared(1)
        return
      }
    }
    const broadcast = new WatchBroadcast({
      client,
      namespace,
      ...target,
      nextRevision: receiver.nextRevision,
      onResponse: (one, from) => {
        if (one.receivers.size > 1) metrics.responsesShared(one.receivers.size - 1)
        this.#merge(one, name, from)
      },
      onEnd: (one, unaffected) => {
        const moved = unaffected.filter((other) => this.#subscriptions.has(other))
        this.#drop(one, name)
        moved.sort((a, b) => a.nextRevision - b.nextRevision)
        for (const other of moved) this.add(other, target)
      },
    })
    group.add(broadcast)
    this.#subscriptions.set(receiver, { broadcast, name })
    broadcast.maybeAdd(receiver)
    broadcast.start()
  }

  remove(receiver: Receiver): void {
    const subscription = this.#subscriptions.get(receiver)
    if (subscription === undefined) return
    const { broadcast, name } = subscription
    this.#subscriptions.delete(receiver)
    broadcast.receivers.delete(receiver)
    if (broadcast.receivers.size > 0) this.#options.metrics.watchersShared(-1)
    else {
      broadcast.stop()
      this.#drop(broadcast, name)
    }
  }

  /** Asks the member for the progress of the receiver's upstream watch. */
  requestProgress(receiver: Receiver): void {
    this.#subscriptions.get(receiver)?.broadcast.requestProgress()
  }

  stop(): void {
    for (const group of this.#groups.values()) for (const broadcast of group) broadcast.stop()
    this.#groups.clear()
    this.#subscriptions.clear()
  }

  /**
   * Moves the receivers of a watch to another one that is not ahead of it. They skip duplicate
   * events. A watch that has not reached `from` is catching up, and would delay them.
   */
  #merge(broadcast: WatchBroadcast, name: string, from: number): void {
    if (broadcast.receivers.size >= MERGED_RECEIVERS_MAX) return
    for (const other of this.#groups.get(name) ?? []) {
      if (other === broadcast || !other.isCreated) continue
      if (broadcast.nextRevision < other.nextRevision || other.nextRevision < from) continue
      for (const receiver of broadcast.receivers) {
        other.receivers.add(receiver)
        this.#subscriptions.set(receiver, { broadcast: other, name })
      }
      this.#options.metrics.watchersShared(1)
      broadcast.receivers.clear()
      broadcast.stop()
      this.#drop(broadcast, name)
      return
    }
  }

  #drop(broadcast: WatchBroadcast, name: string): void {
    const shared = broadcast.receivers.size - 1
    if (shared > 0) this.#options.metrics.watchersShared(-shared)
    for (const receiver of broadcast.receivers) this.#subscriptions.delete(receiver)
    const group = this.#groups.get(name)
    group?.delete(broadcast)
    if (group?.size === 0) this.#groups.delete(name)
  }
}
