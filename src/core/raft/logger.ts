/**
 * Receives Raft's log lines. The messages are etcd's, because operators and tools know them. Each
 * is passed as a closure, so that nothing is formatted for a disabled level.
 */
export interface RaftLogger {
  debug(text: () => string): void
  info(text: () => string): void
  warning(text: () => string): void
  error(text: () => string): void
}

const ignore = (): void => undefined

/** Drops every line. */
export const silentLogger: RaftLogger = {
  debug: ignore,
  info: ignore,
  warning: ignore,
  error: ignore,
}
