/**
 * Hooks for deterministic simulation. `buggify` lets a run choose legal but unusual behaviour,
 * `threshold` lets it replace a size limit, and `mark` counts rare branches. In production each
 * costs one variable check. The simulator decides which sites are enabled in a run.
 */

/** Sites at which a limit becomes tiny, a batch becomes short, or something happens early. */
export const BUGGIFY_SITES = [
  'backend/flush-due',
  'backend/few-are-many',
  'backend/one-row-chunk',
  'backend/overloaded',
  'backend/slow-reads',
  'backend/sync-flush',
  'member/apply-between',
  'member/apply-one',
  'member/ask-again',
  'member/commit-at-once',
  'member/compact-one-row',
  'member/cut-log-at-once',
  'member/early-turns',
  'member/propose-one',
  'member/refuse-proposal',
  'member/revoke-one',
  'member/serialize-write',
  'member/small-backlog',
  'member/snapshot-early',
  'wal/small-segment',
  'wal/write-beside',
  'wal/write-lazy-at-once',
  'watch/block-early',
  'watch/few-bytes',
  'watch/one-revision',
  'watch/one-watcher',
] as const
export type BuggifySite = (typeof BUGGIFY_SITES)[number]

/** Rare branches that a set of simulation runs must cover. */
export const COVERAGE_MARKS = [
  'backend/flushes-gathered',
  'space/reserve-released',
  'space/write-waits',
  'space/merge-postponed',
  'member/growth-rejected',
  'member/no-space-for-entries',
  'member/snapshot-held',
  'member/apply-cut-off',
  'member/behind-snapshot',
  'member/change-again',
  'member/clients-take-turns',
  'member/commit-proven',
  'member/deletion-waits',
  'member/entry-sliced',
  'member/fast-failover',
  'member/forwarded-waits',
  'member/lease-awaits-revoke',
  'member/revokes-follow',
  'member/leader-confirmed',
  'member/leader-in-doubt',
  'member/log-cut',
  'member/overwritten-entry-skipped',
  'member/pressure-compaction',
  'member/proposal-waits',
  'member/read-asked-again',
  'member/sent-from-wal',
  'member/snapshot-installed',
  'member/transfer-at-stop',
  'member/wal-catch-up-failed',
  'member/window-shrinks',
  'kv/read-ahead',
  'segments/deleted-during-merge',
  'segments/dropped',
  'segments/merged',
  'segments/sealed',
  'recovery/backend-fetched',
  'recovery/corrupt-snapshot',
  'wal/behind-write',
  'wal/segment-begun',
  'wal/torn-tail-cut',
  'watch/cancelled-compacted',
  'watch/from-memory',
  'watch/from-store',
  'watch/parked',
] as const
export type CoverageMark = (typeof COVERAGE_MARKS)[number]

/** Size limits that a simulation run may replace, so that its small data crosses them. */
export type ThresholdName =
  | 'admission/apply-lag-entries'
  | 'admission/batch-quanta'
  | 'admission/loaded-rounds'
  | 'keys/page-bytes'
  | 'large-map/shard-entries'
  | 'member/answered-read-rounds'
  | 'member/forwarded-bytes'
  | 'member/proposal-buckets'
  | 'member/unsaved-bytes'
  | 'raft/chunk-entries'
  | 'raft/pending-reads'
  | 'range/at-once-kvs'
  | 'range/chunk-bytes'
  | 'range/chunk-kvs'
  | 'range/chunk-slots'
  | 'range/chunked-bytes'
  | 'range/direct-bytes'
  | 'range/direct-keys'
  | 'range/direct-limit'
  | 'range/few-keys'
  | 'range/first-kvs'
  | 'range/large-bytes'
  | 'range/liveness-changes'
  | 'range/part-bytes'
  | 'range/pooled-bytes'
  | 'range/referenced-bytes'
  | 'range/send-slots'
  | 'range/small-response-bytes'
  | 'range/sorted-kvs'
  | 'range/visited-keys'
  | 'repair/backlog-bytes'
  | 'snapshot/chunk-bytes'
  | 'txn/buffer-bytes'
  | 'txn/immediate-bytes'
  | 'txn/immediate-keys'
  | 'txn/referenced-bytes'
  | 'txn/slice-keys'
  | 'txn/step-keys'
  | 'v2/expiry-step-nodes'
  | 'v2/walk-slice-nodes'
  | 'wal/batch-bytes'
  | 'wal/bulk-bytes'
  | 'wal/large-batch-bytes'
  | 'wal/large-entry-bytes'
  | 'wal/lazy-bytes'
  | 'wal/purge-interval-ms'
  | 'wal/queue-bytes'
  | 'wal/read-window-bytes'
  | 'watch/batch-events'
  | 'watch/catch-up-bytes'
  | 'watch/catch-up-events'
  | 'watch/previous-reads'
  | 'watch/few-groups'
  | 'watch/joined-bytes'
  | 'watch/large-revision-bytes'
  | 'watch/large-revision-events'
  | 'watch/live-bytes'
  | 'watch/pass-bytes'
  | 'watch/reads-per-response'
  | 'watch/recent-slack'
  | 'watch/removals-per-pass'
  | 'watch/response-revisions'
  | 'watch/stream-bytes'
  | 'watch/stream-responses'
  | 'watch/watchers-per-pass'

/** The simulator's side of the hooks. */
export interface SimulationSeam {
  /** Whether this call takes the unusual path. */
  buggify(site: BuggifySite): boolean
  mark(name: CoverageMark): void
  /** The value for the whole run; undefined = the production value. */
  threshold?(name: ThresholdName): number | undefined
}

let seam: SimulationSeam | undefined

/**
 * Installs the hooks of a simulation run; undefined removes them. Only the simulator calls this.
 */
export function setSimulationSeam(given: SimulationSeam | undefined): void {
  seam = given
}

/** True if the simulation wants the unusual path here. Always false in production. */
export function buggify(site: BuggifySite): boolean {
  return seam?.buggify(site) ?? false
}

/** The size limit that the simulation has drawn. Always `value` in production. */
export function threshold(name: ThresholdName, value: number): number {
  return seam?.threshold?.(name) ?? value
}

/** Reports to the simulation that a rare branch was taken. */
export function mark(name: CoverageMark): void {
  seam?.mark(name)
}
