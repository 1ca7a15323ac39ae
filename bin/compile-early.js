const { setFlagsFromString } = require('node:v8')

/**
 * V8 optimizes a function once it has run some thousand times. A member with a few requests a second gets there after many
 * minutes, and until then a request takes five times the processor time. So functions are optimized after a sixth of that,
 * and with less of what they call built in: that halves the work of the compiler, and shows in no figure under load.
 */
const FLAGS = ['--interrupt-budget=10000', '--max-inlined-bytecode-size-cumulative=300']
/** What V8 has by itself. */
const USUAL_FLAGS = ['--interrupt-budget=67584', '--max-inlined-bytecode-size-cumulative=920']
/** From this version on V8 counts in another way, and has no such budget. */
const NO_BUDGET_FROM = 12

/** V8's settings of a member that has started. */
const earlyFlags = (v8Version) => (Number.parseInt(v8Version, 10) < NO_BUDGET_FROM ? FLAGS : [])

let isEarly = false

function setFlags(flags) {
  for (const flag of flags) setFlagsFromString(flag)
}

/**
 * For the end of a start. V8 takes a compiled form only with the settings that it was made with: from here on Node.js
 * compiles its own modules anew, also in each thread, which would cost a start 50 ms.
 */
function compileEarly() {
  const flags = earlyFlags(process.versions.v8)
  isEarly = flags.length > 0
  setFlags(flags)
}

/** Runs what reads or writes a compiled form. */
function withUsualFlags(work) {
  if (!isEarly) return work()
  setFlags(USUAL_FLAGS)
  try {
    return work()
  } finally {
    setFlags(FLAGS)
  }
}

module.exports = { compileEarly, earlyFlags, withUsualFlags }
