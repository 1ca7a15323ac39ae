// Goal: a client with hundreds of large writes is slowed down while others write, and no write fails or is lost for it.
// Method: the part alone, with time as a number and writes that end when the test says so.
import { expect, test } from 'vitest'
import {
  HELD_MS_MAX,
  LargeWriteThrottle,
  OTHERS_ACTIVE_MS,
  THROTTLE_BYTES_PER_SECOND,
  THROTTLE_WRITES_MIN,
} from '../../../src/member/admission/large-write-throttle.js'
import type { ProposalOutcome } from '../../../src/member/raft/pending-proposals.js'
import type { CallOrigin } from '../../../src/ports/rpc.js'
import { ManualScheduler } from '../loop-group.js'

/** A write of this size is due every 125 ms. */
const BYTES = THROTTLE_BYTES_PER_SECOND / 8
const TIMEOUT: ProposalOutcome = { kind: 'failed', code: 'TIMEOUT' }

/** The client `noisy` has as many writes under way as are not held. */
function setup() {
  let nowMs = 0
  const scheduler = new ManualScheduler()
  const lines: unknown[] = []
  const log = { warn: (_message: string, fields?: unknown) => lines.push(fields) }
  const throttle = new LargeWriteThrottle({ clock: { monotonicMs: () => nowMs }, scheduler, log })
  const proposed: ((outcome: ProposalOutcome) => void)[] = []
  const codes: string[] = []
  const add = (count: number, place: Partial<CallOrigin> = {}, client = 'noisy'): void => {
    for (let at = 0; at < count; at++) {
      throttle.add({
        client,
        place: Object.assign(place, { remoteAddress: client }),
        bytes: BYTES,
        done: (outcome) => codes.push(outcome.kind === 'failed' ? outcome.code : outcome.kind),
        propose: (done) => proposed.push(done),
      })
    }
  }
  add(THROTTLE_WRITES_MIN)
  const first = proposed.splice(0)
  /** Lets the next timer run; with `writer` that client has just written. */
  const wait = (writer?: string): number => {
    nowMs += scheduler.later_[0]?.delayMs ?? 0
    if (writer !== undefined) throttle.onSmallWrite(writer, nowMs)
    scheduler.runLater()
    return nowMs
  }
  return { throttle, scheduler, lines, first, proposed, codes, add, wait }
}

test('a flood is not held while no one else writes, whatever its own client does', () => {
  const { throttle, first, proposed, add, lines } = setup()
  throttle.onSmallWrite('noisy', 0)
  add(10)
  expect([first.length, proposed.length, lines]).toEqual([THROTTLE_WRITES_MIN, 10, []])
})

test('beside another client it goes on at its rate, and the log says so once', () => {
  const { throttle, proposed, add, wait, lines } = setup()
  throttle.onSmallWrite('quiet', 0)
  throttle.onSmallWrite('noisy', 0)
  add(16)
  expect([proposed.length, throttle.heldBytes]).toEqual([0, 16 * BYTES])
  for (let count = 1; count <= 16; count++) {
    expect([wait('quiet'), proposed.length]).toEqual([count * 125, count])
  }
  expect(throttle.heldBytes).toBe(0)
  expect(lines).toEqual([expect.objectContaining({ client: 'noisy' })])
})

test('large writes of other clients pass, and so do its own once it has fewer', () => {
  const { throttle, first, proposed, add, codes } = setup()
  throttle.onSmallWrite('quiet', 0)
  add(1)
  add(5, {}, 'other')
  expect(proposed).toHaveLength(5)
  for (const end of first.slice(0, 2)) end(TIMEOUT)
  add(2)
  expect([proposed.length, codes]).toEqual([6, ['TIMEOUT', 'TIMEOUT']])
})

test('all of it goes on when the others have fallen silent', () => {
  const { throttle, scheduler, proposed, add, wait } = setup()
  throttle.onSmallWrite('quiet', 0)
  add(100)
  while (wait() < OTHERS_ACTIVE_MS) expect(proposed.length).toBeLessThan(8)
  expect([proposed.length, throttle.heldBytes, scheduler.later_]).toEqual([100, 0, []])
})

test.each([
  ['half of the time to its deadline', { deadlineMs: 5000 }, 2500],
  ['half a minute without one', {}, HELD_MS_MAX],
])('all go on when one would be held for more than %s', (_what, place, heldMs) => {
  const { throttle, scheduler, proposed, add } = setup()
  throttle.onSmallWrite('quiet', 0)
  add(heldMs / 125, place)
  expect(proposed).toEqual([])
  add(1, place)
  expect([proposed.length, throttle.heldBytes, scheduler.later_]).toEqual([heldMs / 125 + 1, 0, []])
})

test('a held write whose client has left is not made', () => {
  const { throttle, proposed, add, wait, codes } = setup()
  throttle.onSmallWrite('quiet', 0)
  const place = { isCancelled: false }
  add(1, place)
  place.isCancelled = true
  wait()
  expect([proposed, codes]).toEqual([[], ['CANCELED']])
})

test('a stop ends each held write once, and leaves no timer', () => {
  const { throttle, scheduler, proposed, add, codes } = setup()
  throttle.onSmallWrite('quiet', 0)
  add(2)
  throttle.failAll('STOPPED')
  expect([proposed, codes, scheduler.later_]).toEqual([[], ['STOPPED', 'STOPPED'], []])
})

test('held writes whose clients have left release their bytes before they are due', () => {
  const { throttle, proposed, add, wait, codes } = setup()
  throttle.onSmallWrite('quiet', 0)
  for (const isCancelled of [true, false, true, true, false, true]) add(1, { isCancelled })
  throttle.dropCancelled()
  expect([throttle.heldBytes, codes]).toEqual([2 * BYTES, Array(4).fill('CANCELED')])
  add(1)
  for (let count = 0; count < 10 && throttle.heldBytes > 0; count++) wait('quiet')
  expect([proposed.length, throttle.heldBytes]).toEqual([3, 0])
})
