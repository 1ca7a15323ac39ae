// Preloaded into every thread of a member: timeouts of 10 seconds to 5 minutes expire in 3 seconds.
const { setTimeout } = globalThis
globalThis.setTimeout = (work, delayMs, ...rest) =>
  setTimeout(work, delayMs >= 10_000 && delayMs <= 300_000 ? 3000 : delayMs, ...rest)
