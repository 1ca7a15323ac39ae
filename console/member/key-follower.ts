import { type ByteString, toBase64 } from '../../src/base/bytes/byte-string.js'
import type { MemberClient } from './member-client.js'

interface FollowOptions {
  readonly calls: MemberClient
  readonly signal: AbortSignal
  readonly key: ByteString
  /** Reads the key again. Calls never overlap. */
  readonly refresh: () => Promise<void>
  /** The minimum time between two reads, so that a busy key does not overload the page. */
  readonly intervalMs: number
  /** The delay after a failed watch or read. */
  readonly retryMs: number
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

/**
 * Calls `refresh` whenever a key may have changed, until `signal` aborts. The watch is only a
 * trigger, so compactions and reconnects lose nothing. While watches fail, this polls instead.
 */
export async function followKey(options: FollowOptions): Promise<void> {
  const { calls, signal, key, refresh, intervalMs, retryMs } = options
  let [isStale, isReading] = [false, false]
  const markStale = async (): Promise<void> => {
    isStale = true
    if (isReading) return
    isReading = true
    while (isStale && !signal.aborted) {
      isStale = false
      try {
        await refresh()
        await sleep(intervalMs)
      } catch {
        isStale = true
        await sleep(retryMs)
      }
    }
    isReading = false
  }
  while (!signal.aborted) {
    try {
      // The first response confirms the watch. Its read covers all changes before the watch.
      for await (const { canceled } of calls.watch({ key: toBase64(key) }, signal)) {
        if (canceled === true) break
        void markStale()
      }
    } catch {
      // The read below reports the cause, or prompts for a sign-in.
    }
    void markStale()
    await sleep(retryMs)
  }
}
