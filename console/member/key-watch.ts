import { type ByteString, prefixEnd, toBase64 } from '../../src/base/bytes/byte-string.js'
import { failureOfText, type MemberClient } from './member-client.js'
import type { WatchEvent } from './messages.js'
import { revisionAfter } from './watches.js'

interface KeyWatchOptions {
  readonly calls: MemberClient
  readonly signal: AbortSignal
  readonly prefix: ByteString
  /** The start revision; undefined = watch from now on. */
  readonly from: string | undefined
}

/** An update from a watch. `next` is the first revision that has not been delivered. */
type WatchUpdate =
  | Readonly<{ kind: 'events'; events: readonly WatchEvent[]; next: string | undefined }>
  | Readonly<{ kind: 'began'; revision: string; next: string | undefined }>
  /** The start revision is compacted. The watch must restart at `revision`. */
  | Readonly<{ kind: 'compacted'; revision: string }>

/** Watches all keys with a prefix until the signal aborts. Throws if the watch fails. */
export async function* watchKeys(
  options: KeyWatchOptions,
): AsyncGenerator<WatchUpdate, void, void> {
  const { calls, signal, prefix, from } = options
  const request = {
    key: toBase64(prefix === '' ? '\0' : prefix),
    range_end: toBase64(prefixEnd(prefix)),
    ...(from !== undefined && { start_revision: from }),
  }
  let next = from
  for await (const response of calls.watch(request, signal)) {
    next = revisionAfter(response, next)
    // With a reason, the revision was not compacted, and resuming would skip it unnoticed.
    if (response.compact_revision !== undefined && response.cancel_reason === undefined) {
      yield { kind: 'compacted', revision: response.compact_revision }
      return
    }
    if (response.canceled === true) {
      throw failureOfText(response.cancel_reason ?? 'The member cancelled the watch.')
    }
    const { created, header, events = [] } = response
    if (created === true) yield { kind: 'began', revision: header.revision ?? '0', next }
    if (events.length > 0) yield { kind: 'events', events, next }
  }
}
