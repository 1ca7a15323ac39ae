import { availableParallelism, loadavg } from 'node:os'

const SLOWDOWN_MAX = 5
/** The number of runnable processes per CPU core that the default timeouts tolerate. */
const TOLERATED_LOAD = 3

/**
 * The factor for election timeouts, request timeouts and the durations of faults. It is 1 unless the
 * machine is overloaded, where members would otherwise fail to connect or to keep a leader.
 */
export const SLOWDOWN = Math.min(
  SLOWDOWN_MAX,
  Math.ceil(((loadavg()[0] ?? 0) + 1) / availableParallelism() / TOLERATED_LOAD),
)
