import { setFlagsFromString } from 'node:v8'
import { isRuntimeTuningEnabled } from './tuning.js'

/**
 * V8 optimizes a function after some thousand calls, which takes a lightly loaded member many
 * minutes. These flags lower the threshold to a sixth, and limit inlining to halve the compiler's
 * work.
 */
const EARLY_FLAGS = ['--interrupt-budget=10000', '--max-inlined-bytecode-size-cumulative=300']
const DEFAULT_FLAGS = ['--interrupt-budget=67584', '--max-inlined-bytecode-size-cumulative=920']
/** V8 12 (Node.js 22) and later have no interrupt budget. */
const HAS_INTERRUPT_BUDGET = Number.parseInt(process.versions.v8, 10) < 12

let isActive = false

function setFlags(flags: readonly string[]): void {
  for (const flag of flags) setFlagsFromString(flag)
}

/**
 * Makes V8 optimize functions sooner. Call it after startup: with changed flags V8 rejects the code
 * cache of Node's own modules, which would add 50 ms to the start.
 */
export function optimizeEarly(): void {
  if (!HAS_INTERRUPT_BUDGET || !isRuntimeTuningEnabled()) return
  isActive = true
  setFlags(EARLY_FLAGS)
}

/** Runs `work` with V8's default flags. A code cache is valid only for the flags that made it. */
export function withDefaultV8Flags<Result>(work: () => Result): Result {
  if (!isActive) return work()
  setFlags(DEFAULT_FLAGS)
  try {
    return work()
  } finally {
    setFlags(EARLY_FLAGS)
  }
}
