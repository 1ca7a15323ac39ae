/** Plans the undo of a job, as `etcdctl restore --undo` does for its revisions. */

import { sha256 } from '@noble/hashes/sha2.js'
import { fromBase64, fromBytes, toBase64, toBytes } from '../../../src/base/bytes/byte-string.js'
import type { KeyStore } from '../../../src/key-restore/key-store.js'
import type { KeyEvent, RevisionSpan, UndoPlan } from '../../../src/key-restore/undo.js'
import { planUndo } from '../../../src/key-restore/undo.js'
import type { JobWrites } from '../../jobs/job-list.js'
import type { GuardedChange } from '../guarded-writer.js'
import { failureOfText, type MemberClient } from '../member-client.js'
import { CallFailure } from '../responses.js'

const PROGRESS_INTERVAL_MS = 100
/**
 * Without a WebSocket, a member cannot report the end of the history. This much silence implies it,
 * but only after the job's own events, which are certain to come.
 */
const SILENCE_MS = 2000
const OWN_EVENTS_TIMEOUT_MS = 60_000
const OTHER_HISTORY =
  'The job cannot be undone, because its writes are not in the history of this cluster. ' +
  'The cluster may have been restored or replaced.'

/** Identifies a put without revealing its value. All deletions have the empty fingerprint. */
export const fingerprintOf = (put: Pick<GuardedChange, 'key' | 'value'> | undefined): string =>
  put ? toBase64(fromBytes(sha256(toBytes(`${put.key}\0${put.value}`)).subarray(0, 3))) : ''

/** Rejects if the history has been compacted, or does not have the job's last write. */
export async function planJobUndo(
  { range, revisions, fingerprint }: JobWrites,
  store: KeyStore,
  calls: Pick<MemberClient, 'watch' | 'requestProgress'>,
  signal: AbortSignal,
): Promise<UndoPlan> {
  /** All events up to this revision have been received. */
  let seen = 0
  let hasLastWrite = false
  async function* events({ first, last }: RevisionSpan): AsyncGenerator<readonly KeyEvent[]> {
    if (first > last) return
    const silence = new AbortController()
    const hasOwnEvents = (): boolean => revisions.every((span) => span.last <= seen)
    let heardMs = performance.now()
    const timer = setInterval(() => {
      if (performance.now() - heardMs > (hasOwnEvents() ? SILENCE_MS : OWN_EVENTS_TIMEOUT_MS))
        silence.abort()
      else calls.requestProgress()
    }, PROGRESS_INTERVAL_MS)
    const request = {
      key: toBase64(range.key),
      range_end: toBase64(range.end),
      start_revision: String(first),
    }
    const until = AbortSignal.any([signal, silence.signal])
    try {
      for await (const response of calls.watch(request, until)) {
        const { header, created, canceled, cancel_reason, events: received = [] } = response
        if (canceled === true)
          throw failureOfText(cancel_reason ?? 'required revision has been compacted')
        const chunk = received.map(({ type, kv }) => {
          const [key, revision] = [fromBase64(kv.key), Number(kv.mod_revision)]
          if (revision === revisions.at(-1)?.last && !hasLastWrite) {
            const put = type === 'DELETE' ? undefined : { key, value: fromBase64(kv.value) }
            hasLastWrite = fingerprintOf(put) === fingerprint
          }
          return { key, revision }
        })
        yield chunk.filter(({ revision }) => revision <= last)
        if (created !== true)
          seen = Math.min(last, chunk.at(-1)?.revision ?? Number(header.revision))
        if (seen === last) return
        heardMs = performance.now()
      }
    } catch (error) {
      if (!silence.signal.aborted) throw error
      if (hasOwnEvents()) return
    } finally {
      clearInterval(timer)
    }
    throw new CallFailure('unreachable', 'The connection was lost while the history was read.')
  }
  const plan = await planUndo(store, { range, revisions, events }, signal)
  if (plan === undefined || !hasLastWrite) throw new Error(OTHER_HISTORY)
  // If the silence was an outage, a write that was missed fails the undo's condition for its key.
  return { ...plan, baseRevision: seen }
}
