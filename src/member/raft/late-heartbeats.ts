import { goDuration } from '../../base/format/go-duration.js'
import type { MemberId } from '../../base/ids.js'
import { idToHex } from '../../base/ids.js'
import type { Log } from '../../ports/log.js'
import type { Message } from '../../wire/raftpb.js'

/** Heartbeat intervals that may pass between two heartbeats to one member. */
const EXPECTED_INTERVALS = 2

/**
 * Warns when the leader sends heartbeats late, which can trigger an election. The usual cause is a
 * main thread that is blocked by a slow disk or overloaded.
 */
export class LateHeartbeats {
  readonly #tickMs: number
  readonly #log: Log
  /** When each member was last sent a heartbeat, monotonic ms. */
  readonly #sentMs = new Map<MemberId, number>()
  #count = 0

  constructor(options: { readonly tickMs: number; readonly log: Log }) {
    this.#tickMs = options.tickMs
    this.#log = options.log
  }

  /** Number of late heartbeats. */
  get count(): number {
    return this.#count
  }

  /** Checks the heartbeats among the outgoing messages. */
  observe(messages: readonly Message[], nowMs: number): void {
    for (const { type, to } of messages) {
      if (type !== 'MsgHeartbeat') continue
      const beforeMs = this.#sentMs.get(to)
      this.#sentMs.set(to, nowMs)
      const expectedMs = EXPECTED_INTERVALS * this.#tickMs
      const exceededMs = beforeMs === undefined ? 0 : nowMs - beforeMs - expectedMs
      if (exceededMs <= 0) continue
      this.#count++
      this.#log.warn(
        'leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk',
        {
          to: idToHex(to),
          'heartbeat-interval': goDuration(this.#tickMs),
          'expected-duration': goDuration(expectedMs),
          'exceeded-duration': goDuration(exceededMs),
        },
      )
    }
  }

  /** Called when the leader or this member's role changes: earlier send times no longer apply. */
  reset(): void {
    this.#sentMs.clear()
  }
}
