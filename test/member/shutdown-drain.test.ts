// Goal: a stopping member forwards the proposals that it got as leader, and responds to its own
// clients. Method: a clock that advances at each poll, and requests that complete at given times.
import { expect, test } from 'vitest'
import { memberId, NO_MEMBER } from '../../src/base/ids.js'
import { ShutdownDrain, type ShutdownDrainOptions } from '../../src/member/shutdown-drain.js'
import { optionsWith } from './options-with.js'

interface Given {
  readonly hasLed?: boolean
  readonly isLeader?: boolean
  readonly hasLeader?: boolean
  /** When the last request completes, in ms. */
  readonly answeredMs?: number
}

test.each<[what: string, given: Given, endMs: number]>([
  ['a follower without requests stops immediately', {}, 0],
  ['a former leader waits one heartbeat interval', { hasLed: true }, 100],
  ['the leader of a single-member cluster does not wait', { hasLed: true, isLeader: true }, 0],
  ['in-flight requests are awaited', { answeredMs: 250 }, 250],
  ['a former leader also awaits in-flight requests', { hasLed: true, answeredMs: 250 }, 250],
  ['the wait is limited to an election timeout', { answeredMs: 5000 }, 1000],
  ['a follower without a leader does not wait', { answeredMs: 250, hasLeader: false }, 0],
  [
    'a former leader waits even before the next leader is known',
    { hasLed: true, answeredMs: 250, hasLeader: false },
    250,
  ],
])('%s', (_what, given, endMs) => {
  const { hasLed = false, isLeader = false, hasLeader = true, answeredMs = 0 } = given
  let nowMs = 0
  const looks: (() => void)[] = []
  const options = optionsWith<ShutdownDrainOptions>({
    clock: { monotonicMs: () => nowMs },
    scheduler: {
      later: (delayMs: number, look: () => void) => {
        nowMs += delayMs
        looks.push(look)
      },
    },
    settings: { tickMs: 100, electionTimeoutMs: 1000 },
    leadership: { isLeader, leaderId: hasLeader ? memberId(1n) : NO_MEMBER },
    proposals: {
      get count() {
        return nowMs < answeredMs ? 1 : 0
      },
    },
    reads: { waitingCount: 0 },
    inbox: { waitingCount: 0 },
  })
  const requests = new ShutdownDrain(options)
  let endedMs: number | undefined
  requests.finish(hasLed, () => {
    endedMs = nowMs
  })
  for (let look = looks.shift(); look !== undefined; look = looks.shift()) {
    // While peers may still forward to it, it also serves its own clients.
    expect(options.runState.isDraining).toBe(!hasLed || isLeader || nowMs > 100)
    look()
  }
  expect([endedMs, options.runState.isDraining]).toEqual([endMs, true])
})
