/** The cached time of a connection. It is updated on each read and once a second, not per frame. */
export class ConnectionClock {
  /** Monotonic time. */
  nowMs: number

  constructor(nowMs: number) {
    this.nowMs = nowMs
  }
}
