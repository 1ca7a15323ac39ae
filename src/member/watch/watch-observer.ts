/** Receives the time that the watch hub spends on its clients, for metrics. */
export interface WatchObserver {
  /** A batch of responses with events was sent. */
  watchersServed(responses: number, events: number, tookMs: number): void
  /** A create, cancel or progress request was handled. */
  watchAnswered(tookMs: number): void
  /** Idle watchers got a progress notification. */
  progressNotified(tookMs: number): void
}
