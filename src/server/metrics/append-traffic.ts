import { AppendRate, FollowerStatistics, type TrafficStatistics } from '../../api/v2/statistics.js'
import { idToHex, type MemberId } from '../../base/ids.js'
import type { Clock } from '../../ports/clock.js'

/** This member's MsgApp traffic for `/v2/stats`. The peer transport reports it. */
export class AppendTraffic {
  readonly #clock: Clock
  readonly #sent = new AppendRate()
  readonly #received = new AppendRate()
  readonly #followers = new Map<MemberId, FollowerStatistics>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  appendSent(to: MemberId, bytes: number, seconds: number, nowMs: number): void {
    this.#sent.add(bytes, nowMs)
    this.#follower(to).succeeded(seconds * 1000)
  }

  appendFailed(to: MemberId): void {
    this.#follower(to).failed()
  }

  appendReceived(_from: MemberId, bytes: number): void {
    this.#received.add(bytes, this.#clock.monotonicMs())
  }

  statistics(): TrafficStatistics {
    const nowMs = this.#clock.monotonicMs()
    return {
      received: this.#received.count,
      receivedRates: this.#received.rates(nowMs),
      sent: this.#sent.count,
      sentRates: this.#sent.rates(nowMs),
    }
  }

  /** Keyed by member id in hex. */
  get followers(): ReadonlyMap<string, FollowerStatistics> {
    return new Map([...this.#followers].map(([id, statistics]) => [idToHex(id), statistics]))
  }

  #follower(id: MemberId): FollowerStatistics {
    const known = this.#followers.get(id)
    if (known !== undefined) return known
    const fresh = new FollowerStatistics()
    this.#followers.set(id, fresh)
    return fresh
  }
}
