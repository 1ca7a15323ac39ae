import { errors } from '../../base/errors.js'
import { revision } from '../../base/ids.js'
import type { GrpcStatus } from '../../ports/rpc.js'
import type { Event } from '../../wire/mvccpb.js'
import type { WatchResponse } from '../../wire/rpc.js'
import { checkOptions, type RequestOptions, requestOptions } from '../arguments/options.js'
import { toBounds } from '../arguments/selectors.js'
import { toChoice, toFlag, toInteger, toSignal } from '../arguments/values.js'
import { bareReason, ClientError } from '../client-error.js'
import { deadlineOf, withDeadline } from '../deadline.js'
import { type Decoder, Entry, entryOf } from '../entry.js'
import { CLIENT_FAILURES } from '../error-codes.js'
import type { Keys } from '../keys.js'
import type { Namespace } from '../namespace.js'
import type { Scope } from '../scope.js'
import { FAILOVER, type Watch } from './watch.js'

export interface WatchKeysOptions {
  /** The first revision to deliver. Default: the next revision. */
  readonly fromRevision?: number
  /** Include the previous entry in each change. Default: false. */
  readonly previous?: boolean
  /**
   * What to do when the watch's member has no leader, as in a network partition.
   * - `failover` (default): try the endpoints until one has a leader, and resume there.
   * - `throw`: the loop throws `etcdserver: no leader`.
   * - `stay`: remain on the member, and receive no new changes until it has a leader.
   */
  readonly onNoLeader?: 'failover' | 'throw' | 'stay'
  /** Cancels the watch. The loop then throws a ClientError. */
  readonly signal?: AbortSignal
}

export interface Change<Value = string> {
  readonly type: 'put' | 'delete'
  readonly key: string
  /** Undefined when the key was deleted. */
  readonly value: Value | undefined
  /** The revision of the change. */
  readonly revision: number
  /** The key and value as text and as bytes, with their metadata. */
  readonly entry: Entry
  /** The previous entry, if the watch requested it. */
  readonly previous: Entry<Value> | undefined
}

const OPTIONS = ['fromRevision', 'previous', 'onNoLeader', 'signal']
const ON_NO_LEADER = { failover: FAILOVER, throw: { requireLeader: true }, stay: {} } as const

/** The changes of a watch, in order and without duplicates. Only one loop may iterate over it. */
export class Changes<Value = string> implements AsyncIterable<Change<Value>> {
  readonly #watch: Watch
  readonly #namespace: Namespace
  readonly #decode: Decoder<Value>

  constructor(scope: Scope, keys: Keys, options: WatchKeysOptions, decode: Decoder<Value>) {
    const { client, namespace } = scope
    checkOptions('watch()', options, OPTIONS)
    const request = {
      ...toBounds(keys, 'watch()', namespace),
      startRevision: revision(toInteger(options.fromRevision ?? 0, 'watch(): fromRevision')),
      prevKv: toFlag(options.previous, 'watch(): previous'),
    }
    const policy = toChoice(options.onNoLeader, 'watch(): onNoLeader', [
      'failover',
      'throw',
      'stay',
    ])
    const signal = toSignal(options.signal, 'watch(): signal')
    this.#namespace = namespace
    this.#decode = decode
    this.#watch = client.watch(request, { ...ON_NO_LEADER[policy], ...(signal && { signal }) })
  }

  /**
   * Resolves once the watch is established: every later change is delivered. It has no timeout by
   * default. The options end only this wait, not the watch.
   */
  async ready(options: RequestOptions = {}): Promise<void> {
    await withDeadline(deadlineOf(requestOptions('ready()', options, {})), this.#watch.created())
  }

  /** Ends the loop. */
  cancel(): void {
    this.#watch.cancel()
  }

  /** Cancels the watch at the end of an `await using` scope. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.cancel()
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Change<Value>, void, void> {
    for await (const response of this.#watch) {
      if (response.canceled) throw cancellationError(response)
      for (const event of response.events) {
        const change = this.#changeOf(event)
        if (change !== undefined) yield change
      }
    }
  }

  #changeOf({ type, kv, prevKv }: Event): Change<Value> | undefined {
    if (kv === undefined) return undefined
    const entry = entryOf(kv, this.#namespace)
    const isPut = type === 'PUT'
    return {
      type: isPut ? 'put' : 'delete',
      key: entry.key,
      value: isPut ? this.#decode(entry.value, entry.key) : undefined,
      revision: entry.modRevision,
      entry,
      previous: prevKv === undefined ? undefined : new Entry(prevKv, this.#namespace, this.#decode),
    }
  }
}

/** The error for a watch that the server cancelled. */
export function cancellationError({
  cancelReason: reason,
  compactRevision,
}: WatchResponse): ClientError {
  if (reason === CLIENT_FAILURES.STORE_RESET.message)
    return new ClientError(CLIENT_FAILURES.STORE_RESET)
  const { message, grpc } = compactRevision > 0 ? errors.COMPACTED : errors.WATCH_CANCELED
  const known = compactRevision > 0 || reason === '' ? message : bareReason(reason)
  const cause = compactRevision > 0 && reason !== '' ? new Error(reason) : undefined
  return new ClientError({ status: grpc as GrpcStatus, message: known }, cause)
}
