import { type ByteString, toBase64 } from '../../src/base/bytes/byte-string.js'
import type { MemberClient } from './member-client.js'
import type { KeyValue, WatchResponse } from './messages.js'

/**
 * A watch from a past revision does not report that it has caught up. This much silence implies it.
 */
const SILENCE_MS = 2000

export interface Deletion {
  readonly revision: string
  /** The key before the deletion; undefined = compacted. */
  readonly last: KeyValue | undefined
}

/** Finds the last deletion of a key in the uncompacted history, optionally before a revision. */
export async function findDeletion(
  calls: MemberClient,
  key: ByteString,
  signal: AbortSignal,
  before?: string,
): Promise<Deletion | undefined> {
  const end = new AbortController()
  const both = AbortSignal.any([signal, end.signal])
  let silence: ReturnType<typeof setTimeout> | undefined
  let found: Deletion | undefined
  let from: string | undefined = '1'
  while (from !== undefined) {
    const create_request: Readonly<Record<string, unknown>> = {
      key: toBase64(key),
      start_revision: from,
      prev_kv: true,
      filters: ['NOPUT'],
    }
    from = undefined
    try {
      for await (const response of calls.stream<WatchResponse>('watch', { create_request }, both)) {
        clearTimeout(silence)
        from = response.compact_revision
        if (from !== undefined) break
        const event = response.events?.findLast(
          ({ kv }) => before === undefined || BigInt(kv.mod_revision) < BigInt(before),
        )
        if (event !== undefined) found = { revision: event.kv.mod_revision, last: event.prev_kv }
        silence = setTimeout(() => end.abort(), SILENCE_MS)
      }
    } catch (error) {
      if (!end.signal.aborted) throw error
    }
  }
  return found
}
