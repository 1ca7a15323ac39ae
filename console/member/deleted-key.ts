import { type ByteString, toBase64 } from '../data/byte-string.js'
import type { MemberCalls } from './member-calls.js'
import type { KeyValue, WatchAnswer } from './messages.js'

/** A watch of the past does not say when it has reached the present: it is silent for so long. */
const SILENCE_MS = 2000

export interface Deletion {
  readonly revision: string
  /** What the key was until then; undefined = that has been compacted away. */
  readonly last: KeyValue | undefined
}

/** The last deletion of a key in what is left of the history. */
export async function findDeletion(
  calls: MemberCalls,
  key: ByteString,
  signal: AbortSignal,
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
      for await (const answer of calls.stream<WatchAnswer>('watch', { create_request }, both)) {
        clearTimeout(silence)
        from = answer.compact_revision
        if (from !== undefined) break
        const event = answer.events?.at(-1)
        if (event !== undefined) found = { revision: event.kv.mod_revision, last: event.prev_kv }
        silence = setTimeout(() => end.abort(), SILENCE_MS)
      }
    } catch (error) {
      if (!end.signal.aborted) throw error
    }
  }
  return found
}
