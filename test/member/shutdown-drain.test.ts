// Goal: a member that stops passes on what others sent it while it led, and answers its own clients. Method: a clock
// that moves with each look, and requests that end at a given time.
import { expect, test } from 'vitest'
import { memberId, NO_MEMBER } from '../../src/base/ids.js'
import { ShutdownDrain, type ShutdownDrainOptions } from '../../src/member/shutdown-drain.js'
import { optionsWith } from './options-with.js'

interface Given {
  readonly hasLed?: boolean
  readonly isLeader?: boolean
  readonly hasLeader?: boolean
  /** When the outcome of the last request comes, ms. */
  readonly answeredMs?: number
}

test.each<[what: string, given: Given, endMs: number]>([
  ['a follower without requests ends at once', {}, 0],
  ['a former leader stays for a heartbeat interval', { hasLed: true }, 100],
  ['a leader of itself alone does not', { hasLed: true, isLeader: true }, 0],
  ['requests under way are waited for', { answeredMs: 250 }, 250],
  ['also behind that interval', { hasLed: true, answeredMs: 250 }, 250],
  ['not for longer than an election', { answeredMs: 5000 }, 1000],
  ['nor without a leader', { answeredMs: 250, hasLeader: false }, 0],
  ['but for the next one', { hasLed: true, answeredMs: 250, hasLeader: false }, 250],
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
    // While others may still send to it, its own clients are served too.
    expect(options.runState.isDraining).toBe(!hasLed || isLeader || nowMs > 100)
    look()
  }
  expect([endedMs, options.runState.isDraining]).toEqual([endMs, true])
})
