import type { BuggifySite, CoverageMark } from '../../../../src/base/fault-injection/buggify.js'
import type { FailpointName } from '../../../../src/base/fault-injection/failpoints.js'
import type { LIFECYCLE_MARKS } from '../lifecycle/lifecycle-options.js'
import type { FaultKind } from '../options.js'

/** Coverage marks other than injected faults: in the environment, and in what checkers examine. */
export const WORLD_MARKS = [
  'leader',
  'lost',
  'doubled',
  'overtaken',
  'overflow',
  'clogged',
  'segment-split',
  'retransmitted',
  'socket-backpressure',
  'reset-before-delivery',
  'reset-after-delivery',
  'stream-outage',
  'message-posted',
  'snapshot-posted',
  'snapshot-post-failed',
  'caught-up-after-snapshot',
  'cancelled-write-applied',
  'snapshot-sent',
  'snapshot-failed',
  'snapshot-stalled',
  'snapshot-body-read',
  'torn-write',
  'torn-page',
  'torn-sector',
  'length-extended',
  'lost-name',
  'no-space',
  'disk-stall',
  'read-fault',
  'version-lowered',
  'stopped-by-disk',
  'clock-periodic',
  'clock-noisy',
  'refused-damaged',
  'empty-member-bootstraps',
  'empty-member-joins',
  'empty-member-restarted',
  'store-bit-flip',
  'store-bad-page',
  'store-cut-file',
  'segment-bit-flip',
  'segment-cut-file',
  'segment-missing',
  'migration-interrupted',
  'store-refused',
  'store-mended',
  'corruption-found-by-leader',
  'corruption-during-repair',
  'corruption-during-membership-change',
  'ruined-replaced',
  'member-added',
  'alarm-disarmed',
  'backup-restored',
  'hash-compared',
  'compaction-finished',
  'chunked-Range',
  'chunked-RangeStream',
  'chunked-Txn',
  'chunked-read-compacted',
  'chunked-read-stopped',
  'history-read',
  'v2-told',
  'v2-store-followed',
  'core',
  'core-without-down',
  'core-without-paused',
  'core-without-cut-off',
  'core-without-deaf',
  'core-without-mute',
  'core-without-slow',
  'core-without-stalled-disk',
  'core-without-slow-disk',
  'available-without-leader',
  'available-without-follower',
] as const

/**
 * Everything that a run counts. coverage.ts and lifecycle.test.ts list all of them, so no
 * unreachable mark can be added.
 */
export type Mark =
  | (typeof WORLD_MARKS)[number]
  | (typeof LIFECYCLE_MARKS)[number]
  | FaultKind
  | `site ${BuggifySite}`
  | `mark ${CoverageMark}`
  | `ends at ${FailpointName}`
