import { AUTH_BUGS } from './auth-bugs.js'
import { CATCH_UP_BUGS } from './catch-up-bugs.js'
import { CONSENSUS_BUGS } from './consensus-bugs.js'
import { DAMAGE_BUGS } from './damage-bugs.js'
import { DURABILITY_BUGS } from './durability-bugs.js'
import type { KnownBug } from './known-bug.js'
import { LEASE_BUGS } from './lease-bugs.js'
import { LIFECYCLE_BUGS } from './lifecycle-bugs.js'
import { LIVENESS_BUGS } from './liveness-bugs.js'
import { RANGE_BUGS } from './range-bugs.js'
import { READ_BUGS } from './read-bugs.js'
import { SEGMENT_BUGS } from './segment-bugs.js'
import { SNAPSHOT_BUGS } from './snapshot-bugs.js'
import { STORE_BUGS } from './store-bugs.js'
import { TRANSPORT_BUGS } from './transport-bugs.js'
import { V2_BUGS } from './v2-bugs.js'
import { WATCH_BUGS } from './watch-bugs.js'

/** All bugs that the simulator must detect. */
export const KNOWN_BUGS: readonly KnownBug[] = [
  ...DURABILITY_BUGS,
  ...CONSENSUS_BUGS,
  ...READ_BUGS,
  ...RANGE_BUGS,
  ...LIFECYCLE_BUGS,
  ...STORE_BUGS,
  ...LEASE_BUGS,
  ...WATCH_BUGS,
  ...V2_BUGS,
  ...SNAPSHOT_BUGS,
  ...TRANSPORT_BUGS,
  ...LIVENESS_BUGS,
  ...AUTH_BUGS,
  ...DAMAGE_BUGS,
  ...SEGMENT_BUGS,
  ...CATCH_UP_BUGS,
]
