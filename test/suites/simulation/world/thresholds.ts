import type { ThresholdName } from '../../../../src/base/fault-injection/buggify.js'
import type { Prng } from './prng.js'

/** The size limits that a run replaces; the others keep their production values. */
export type Thresholds = Readonly<Partial<Record<ThresholdName, number>>>

/** Chance that a run replaces a limit. */
const DRAWN_PER_MILLE = 500
const SMALL_CHUNKS_PER_MILLE = 300

/** A run has up to 13 keys, with values of 5 to 3,000 bytes, and few concurrent requests. */
const KEYS = [1, 2, 3, 7]
const BYTES = [1, 60, 300, 4000]

/** The values that a run may draw. The type makes a new threshold appear here. */
const CHOICES: Readonly<Record<ThresholdName, readonly number[]>> = {
  'admission/apply-lag-entries': [3, 20, 100],
  'admission/batch-quanta': [1, 2],
  'admission/loaded-rounds': [1, 4],
  'keys/page-bytes': [128, 512],
  'large-map/shard-entries': [1, 4],
  'member/answered-read-rounds': [1, 3],
  'member/forwarded-bytes': BYTES,
  'member/proposal-buckets': [1, 2],
  'member/unsaved-bytes': [2000, 20_000],
  'raft/chunk-entries': [1, 2, 7, 64],
  'raft/pending-reads': [4, 16],
  'range/at-once-kvs': [0, 1, 3],
  'range/chunk-bytes': BYTES,
  'range/chunk-kvs': KEYS,
  'range/chunk-slots': [1, 2],
  'range/chunked-bytes': BYTES,
  'range/direct-bytes': BYTES,
  'range/direct-keys': KEYS,
  'range/direct-limit': KEYS,
  'range/few-keys': [0, 2],
  'range/first-kvs': KEYS,
  'range/large-bytes': BYTES,
  'range/liveness-changes': KEYS,
  'range/part-bytes': BYTES,
  'range/pooled-bytes': [1, 60],
  'range/referenced-bytes': BYTES,
  'range/send-slots': [1, 2, 4],
  'range/small-response-bytes': BYTES,
  'range/sorted-kvs': KEYS,
  'range/visited-keys': KEYS,
  'repair/backlog-bytes': [300, 4000],
  'snapshot/chunk-bytes': [1000, 4000],
  'txn/buffer-bytes': BYTES,
  'txn/immediate-bytes': BYTES,
  'txn/immediate-keys': KEYS,
  'txn/referenced-bytes': BYTES,
  'txn/slice-keys': KEYS,
  'txn/step-keys': KEYS,
  'v2/expiry-step-nodes': [1],
  'v2/walk-slice-nodes': [1, 7],
  'wal/batch-bytes': [16, 256],
  'wal/bulk-bytes': [100, 1000],
  'wal/large-batch-bytes': BYTES,
  'wal/large-entry-bytes': BYTES,
  'wal/lazy-bytes': [1, 60, 300],
  'wal/purge-interval-ms': [500, 5000],
  'wal/queue-bytes': [4000, 40_000],
  'wal/read-window-bytes': [64, 512, 4096],
  'watch/batch-events': [1, 4],
  'watch/catch-up-bytes': BYTES,
  'watch/catch-up-events': [1, 3],
  'watch/previous-reads': [1, 4],
  'watch/few-groups': [0],
  'watch/joined-bytes': BYTES,
  'watch/large-revision-bytes': BYTES,
  'watch/large-revision-events': [2, 4],
  'watch/live-bytes': BYTES,
  'watch/pass-bytes': BYTES,
  'watch/reads-per-response': [1, 3],
  'watch/recent-slack': [1, 8],
  'watch/removals-per-pass': [1],
  'watch/response-revisions': [2, 5, 20],
  'watch/stream-bytes': [300, 4000],
  'watch/stream-responses': [2, 8],
  'watch/watchers-per-pass': [1, 3],
}

/** With these, every response of several keys is read from the MVCC store while it is sent. */
export const SMALL_CHUNKS: Thresholds = {
  'range/chunk-kvs': 1,
  'range/chunked-bytes': 1,
  'range/pooled-bytes': 1,
  'range/small-response-bytes': 1,
}

const THRESHOLD_NAMES = Object.keys(CHOICES) as readonly ThresholdName[]

/** Each limit has its own fork, so a new one does not change what a seed draws for the others. */
export function drawThresholds(prng: Prng): Thresholds {
  const drawn: Partial<Record<ThresholdName, number>> = {}
  for (const name of THRESHOLD_NAMES) {
    const own = prng.fork(name)
    if (own.perMille(DRAWN_PER_MILLE)) drawn[name] = own.pick(CHOICES[name])
  }
  return prng.fork('small-chunks').perMille(SMALL_CHUNKS_PER_MILLE)
    ? { ...drawn, ...SMALL_CHUNKS }
    : drawn
}
