import { errors } from '../../base/errors.js'
import { revision } from '../../base/ids.js'
import type { GrpcStatus } from '../../ports/rpc.js'
import type { Event } from '../../wire/mvccpb.js'
import type { EtcdClient } from '../client.js'
import { bareReason, ClientError } from '../client-error.js'
import { boundsOf, Entry, entryOf, type Keys } from '../keys.js'
import type { Watch } from './watch.js'

export interface WatchKeysOptions {
  /** The first revision to deliver. Default: the next revision. */
  readonly fromRevision?: number
  /** Include the previous entry in each change. Default: false. */
  readonly previous?: boolean
  readonly signal?: AbortSignal
}

export interface Change {
  readonly type: 'put' | 'delete'
  readonly key: string
  /** Undefined when the key was deleted. */
  readonly value: string | undefined
  /** The revision of the change. */
  readonly revision: number
  /** The key and value as bytes, with their metadata. */
  readonly entry: Entry
  /** The previous entry, if the watch requested it. */
  readonly previous: Entry | undefined
}

function changeOf({ type, kv, prevKv }: Event): Change[] {
  if (kv === undefined) return []
  const entry = new Entry(kv)
  const isPut = type === 'PUT'
  return [
    {
      type: isPut ? 'put' : 'delete',
      key: entry.key,
      value: isPut ? entry.value : undefined,
      revision: entry.modRevision,
      entry,
      previous: entryOf(prevKv),
    },
  ]
}

/** The changes of a watch, in order and without duplicates. Only one loop may iterate over it. */
export class Changes implements AsyncIterable<Change> {
  readonly #watch: Watch

  constructor(client: EtcdClient, keys: Keys, options: WatchKeysOptions) {
    const { fromRevision = 0, previous = false, signal } = options
    this.#watch = client.watch(
      { ...boundsOf(keys), startRevision: revision(fromRevision), prevKv: previous },
      signal === undefined ? {} : { signal },
    )
  }

  /** Resolves once the watch is established: every later change is delivered. */
  async ready(): Promise<void> {
    await this.#watch.created()
  }

  /** Ends the loop. */
  cancel(): void {
    this.#watch.cancel()
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Change, void, void> {
    for await (const { events, canceled, cancelReason, compactRevision } of this.#watch) {
      if (canceled) throw cancellationError(cancelReason, compactRevision)
      yield* events.flatMap(changeOf)
    }
  }
}

/** The error for a watch that the server cancelled. */
function cancellationError(reason: string, compactRevision: number): ClientError {
  const { message, grpc } = compactRevision > 0 ? errors.COMPACTED : errors.WATCH_CANCELED
  const known = compactRevision > 0 || reason === '' ? message : bareReason(reason)
  return new ClientError({ status: grpc as GrpcStatus, message: known })
}
