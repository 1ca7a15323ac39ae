/**
 * The real timers and clocks, which the bundle uses in place of the globals (see `TIMER_GLOBALS` in
 * bundle.mjs). A test that fakes the globals would otherwise stop an embedded member, and make the
 * client's timeouts and leases expire whenever it advances the time.
 */

/**
 * The fakes may be installed before this module is loaded. Those of Vitest, Jest and Sinon keep the
 * original in their clock.
 */
const real = (owner, name) => owner[name].clock?.[`_${name}`] ?? owner[name]

export const realSetTimeout = real(globalThis, 'setTimeout')
export const realClearTimeout = real(globalThis, 'clearTimeout')
export const realSetInterval = real(globalThis, 'setInterval')
export const realClearInterval = real(globalThis, 'clearInterval')
export const realSetImmediate = real(globalThis, 'setImmediate')
export const realClearImmediate = real(globalThis, 'clearImmediate')
export const realQueueMicrotask = real(globalThis, 'queueMicrotask')
export const realDate = real(globalThis, 'Date')
export const realPerformance = real(globalThis, 'performance')
export const realHrtime = real(process, 'hrtime')
export const realNextTick = real(process, 'nextTick')
