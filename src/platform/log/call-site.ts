/**
 * The source location of the log line that is being written. The build inserts a call of `callSite`
 * before each message, so no stack trace is needed. Code that was not bundled has no call sites.
 */
let current: string | undefined

/**
 * Records a location below src/, such as `member/member.ts:120`. Returns undefined, because the
 * message follows after `??`.
 */
export function callSite(location: string): undefined {
  current = location
  return undefined
}

/** The full location of the current line, without clearing it. */
export function peekCallSite(): string | undefined {
  return current
}

/** Clears the location, and returns it as zap's `caller` field: last directory, file and line. */
export function takeCallSite(): string | undefined {
  const location = current
  current = undefined
  return location?.split('/').slice(-2).join('/')
}
