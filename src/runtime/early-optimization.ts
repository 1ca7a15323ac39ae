import { setFlagsFromString } from 'node:v8'
import { isRuntimeTuningEnabled } from './tuning.js'

/** A flag with its tuned value, and with V8's default. */
type Setting = readonly [tuned: string, standard: string]

/**
 * Disables pretenuring. Otherwise, if a garbage collection finds many requests in flight, V8
 * allocates their objects in the old generation from then on. Each finished request then keeps its
 * whole call alive until a full collection.
 */
const NO_PRETENURING: Setting = [
  '--no-allocation-site-pretenuring',
  '--allocation-site-pretenuring',
]
/**
 * V8 optimizes a function after some thousand calls, which takes a lightly loaded member many
 * minutes. These flags lower the threshold to a sixth, and limit inlining to halve the compiler's
 * work.
 */
const SMALL_BUDGET: readonly Setting[] = [
  ['--interrupt-budget=10000', '--interrupt-budget=67584'],
  ['--max-inlined-bytecode-size-cumulative=300', '--max-inlined-bytecode-size-cumulative=920'],
]
/** V8 12 (Node.js 22) and later have no interrupt budget. */
const HAS_INTERRUPT_BUDGET = Number.parseInt(process.versions.v8, 10) < 12

const SETTINGS = [NO_PRETENURING, ...(HAS_INTERRUPT_BUDGET ? SMALL_BUDGET : [])]

/**
 * The flags that have been tuned. The key is a flag's default setting, and the value is its current
 * setting.
 */
const tunedFlags = new Map<string, string>()

function setFlags(flags: Iterable<string>): void {
  for (const flag of flags) setFlagsFromString(flag)
}

/** Sets a V8 flag in a way that `withDefaultV8Flags` can undo. */
export function tuneV8Flag([tuned, standard]: Setting): void {
  tunedFlags.set(standard, tuned)
  setFlagsFromString(tuned)
}

/**
 * Tunes V8's optimizer for a server. Call it after startup: with changed flags V8 rejects the code
 * cache of Node's own modules, which would add 50 ms to the start.
 */
export function optimizeEarly(): void {
  if (!isRuntimeTuningEnabled()) return
  for (const setting of SETTINGS) tuneV8Flag(setting)
}

/** Runs `work` with V8's default flags. A code cache is valid only for the flags that made it. */
export function withDefaultV8Flags<Result>(work: () => Result): Result {
  setFlags(tunedFlags.keys())
  try {
    return work()
  } finally {
    setFlags(tunedFlags.values())
  }
}
