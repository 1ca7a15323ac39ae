/** Limits and intervals of watches. Those that clients can observe are etcd's. */

/** Watchers served by one catch-up pass. */
export const WATCHERS_PER_PASS_MAX = 512
/** One read of the MVCC store serves at most as many watchers as this many passes do. */
export const PASSES_PER_READ_MAX = 16
/**
 * Maximum number of references to events in all responses of one catch-up batch, or of one live
 * revision.
 */
export const BATCH_EVENTS_MAX = 512_000
/** Bytes of responses after which a catch-up pass ends. */
export const PASS_BYTES_MAX = 8 * 1024 * 1024
/**
 * Maximum bytes of responses that are sent while one revision is applied. The revision's remaining
 * watchers become unsynced, and receive it when they catch up.
 */
export const LIVE_BYTES_MAX = 64 * 1024 * 1024
/**
 * While unsent responses have exhausted the memory budget, a response with several events waits if
 * it is larger than this.
 */
export const EXHAUSTED_BYTES_MAX = 16 * 1024
/** Watchers whose permissions one pass rechecks after a role has changed. */
export const RECHECKS_PER_PASS_MAX = 512
/** Distinct revisions in one response while catching up. */
export const REVISIONS_PER_RESPONSE_MAX = 1_000
/** An allowance for the objects and the garbage of one event. */
export const EVENT_OVERHEAD_BYTES = 512
/** That allowance for an event of this size. */
export const overheadOf = (bytes: number): number => Math.min(bytes, EVENT_OVERHEAD_BYTES)
/**
 * The heap memory of one event, however small the event is: its buffer view, and its slots in
 * lists.
 */
export const EVENT_OBJECT_BYTES = 200
/**
 * Bytes of events in one catch-up response, with their objects. A single revision may exceed this,
 * because it is never split. etcd has no such limit.
 */
export const RESPONSE_BYTES_MAX = 64 * 1024 * 1024
/** The reduced limit once WAITING_BYTES_MAX are queued for all slow clients together. */
export const RESPONSE_BYTES_MIN = 1024 * 1024
export const WAITING_BYTES_MAX = 256 * 1024 * 1024
/** Bytes of events in one read of the MVCC store, and in the buffer of recent events. */
export const CATCH_UP_BYTES_MAX = 1024 * 1024
/** Events in one read of the MVCC store. A larger revision is read in parts. */
export const CATCH_UP_EVENTS_MAX = 5_000
/**
 * Maximum reads of the MVCC store for one response. A response gets fewer reads while other
 * watchers are waiting.
 */
export const READS_PER_RESPONSE_MAX = 100
/** A revision with this many events would block the event loop, so watchers catch up on it. */
export const LARGE_REVISION_EVENTS = 10_000
/**
 * A revision is not delivered live if the objects of its events take this fraction of the memory
 * budget. Its watchers receive it when they catch up.
 */
export const LIVE_BUDGET_SHARE = 1 / 4
/** Watchers of closed streams that are removed between two passes. */
export const REMOVALS_PER_PASS_MAX = 5_000
/** Polling interval for blocked streams, in addition to their drain event, ms. */
export const BLOCKED_RETRY_MS = 10
/** Queued bytes at which a stream is blocked; its watchers then catch up later. */
export const STREAM_BYTES_MAX = 1024 * 1024
/** Queued responses at which a stream is blocked. */
export const STREAM_RESPONSES_MAX = 4_096
/** Queued bytes of created, canceled and progress responses beyond which a stream is closed. */
export const CONTROL_BYTES_MAX = 4 * 1024 * 1024
/** What a watch reserves in addition to its key and range end, bytes. */
export const WATCH_BYTES = 640
/** What the id of a watch that a compaction has cancelled reserves, bytes. */
export const COMPACTED_ID_BYTES = 64
/** The fraction of the memory budget that one catch-up response, or one read, may take. */
export const RESPONSE_BUDGET_SHARE = 1 / 16
/**
 * The fraction of the memory budget that the events of one revision may take, including their copy
 * for sending. `REVISION_BYTES_MIN` is the lower bound of that limit.
 */
export const REVISION_BUDGET_SHARE = 4 / 3
export const REVISION_BYTES_MIN = 16 * 1024 * 1024
/**
 * The factor by which these fractions shrink while the process is short of memory, so that the
 * events fit into the headroom.
 */
export const shortageFactor = (budget: Readonly<{ isShortOfMemory: boolean }>): number =>
  budget.isShortOfMemory ? 1 / 4 : 1
/** Default interval between a watcher's progress notifications, before up to 10% jitter. */
export const PROGRESS_INTERVAL_MS = 600_000
/** The shortest interval that can be configured. */
export const PROGRESS_INTERVAL_MS_MIN = 100
/** Interval between checks for watchers that are unsynced, blocked or due for progress, ms. */
const PASS_MS = 100
/** That interval, shortened if progress notifications would otherwise be late. */
export const passMs = (progressIntervalMs: number): number =>
  Math.min(PASS_MS, Math.max(progressIntervalMs, PROGRESS_INTERVAL_MS_MIN) / 10)
/**
 * Responses of at least this size are fragmented for watchers that requested it: etcd's
 * max-request-bytes plus 512 KiB.
 */
export const FRAGMENT_BYTES = 1_572_864 + 524_288
