// Goal: a follower always learns of every commit in order, and costs no message of its own while appends follow each
// other closely. Method: the keeper alone, on fake timers whose clock is also the clock it asks.
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { NODE_TIMERS } from '../../../../src/net/peer/http/peer-timers.js'
import {
  COMMIT_DELAY_MS,
  CommitCoalescer,
  UNDELAYED_UPDATES,
} from '../../../../src/net/peer/stream/commit-coalescer.js'
import type { Message } from '../../../../src/wire/raftpb.js'
import { append, entries } from '../messages.js'

let sent: string[] = []
let notices: CommitCoalescer

const describeAppend = ({ index, entries: list, commit, term }: Message): string =>
  `${term === 1 ? '' : `term ${term} `}${index}+${list.length} commit ${commit}`

const notice = (index: number, commit: number, term = 1): Message =>
  append({ from: 1, to: 2, index, entries: [], commit, term })
const write = (index: number, commit: number, term = 1): Message =>
  append({ from: 1, to: 2, index, entries: entries(index + 1, index + 2), commit, term })

/** One write, its commit, and the next write before the hold is over: from then on notices wait. */
function becomeSteady(): void {
  notices.offer(write(0, 0), performance.now())
  notices.offer(notice(1, 1), performance.now())
  notices.offer(write(1, 1), performance.now())
  sent = []
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  sent = []
  notices = new CommitCoalescer({
    clock: { monotonicMs: () => performance.now(), wallMs: () => 0 },
    timers: NODE_TIMERS,
    send: (message) => sent.push(describeAppend(message)),
  })
})
afterEach(() => {
  notices.stop()
  vi.useRealTimers()
})

describe('notices of commits', () => {
  test('leave at once while writes are far apart', () => {
    for (let index = 0; index < 3; index++) {
      notices.offer(write(index, index), performance.now())
      notices.offer(notice(index + 1, index + 1), performance.now())
      vi.advanceTimersByTime(COMMIT_DELAY_MS + 1)
    }
    expect(sent).toEqual([
      '0+1 commit 0',
      '1+0 commit 1',
      '1+1 commit 1',
      '2+0 commit 2',
      '2+1 commit 2',
      '3+0 commit 3',
    ])
    expect(vi.getTimerCount()).toBe(0)
  })

  test('are replaced by the next write while writes follow closely', () => {
    becomeSteady()
    notices.offer(notice(2, 2), performance.now())
    expect(sent).toEqual([])
    notices.offer(write(2, 2), performance.now())
    notices.offer(notice(3, 3), performance.now())
    notices.offer(write(3, 3), performance.now())
    expect(sent).toEqual(['2+1 commit 2', '3+1 commit 3'])
  })

  test('leave when the next write does not come, and then wait no more', () => {
    becomeSteady()
    notices.offer(notice(2, 2), performance.now())
    vi.advanceTimersByTime(COMMIT_DELAY_MS)
    expect(sent).toEqual(['2+0 commit 2'])
    notices.offer(notice(2, 2), performance.now())
    expect(sent).toEqual(['2+0 commit 2', '2+0 commit 2'])
    expect(vi.getTimerCount()).toBe(0)
  })

  test('are each held for their own time, though the timer was set for an earlier one', () => {
    becomeSteady()
    notices.offer(notice(2, 2), performance.now())
    vi.advanceTimersByTime(COMMIT_DELAY_MS / 2)
    notices.offer(write(2, 2), performance.now())
    notices.offer(notice(3, 3), performance.now())
    vi.advanceTimersByTime(COMMIT_DELAY_MS / 2)
    expect(sent).toEqual(['2+1 commit 2'])
    vi.advanceTimersByTime(COMMIT_DELAY_MS)
    expect(sent).toEqual(['2+1 commit 2', '3+0 commit 3'])
  })

  test('go ahead of an append that does not say the same', () => {
    becomeSteady()
    notices.offer(notice(2, 2), performance.now())
    notices.offer(write(1, 1), performance.now())
    expect(sent).toEqual(['2+0 commit 2', '1+1 commit 1'])
    becomeSteady()
    notices.offer(notice(2, 2), performance.now())
    notices.offer(write(2, 2, 2), performance.now())
    expect(sent).toEqual(['2+0 commit 2', 'term 2 2+1 commit 2'])
  })

  test('a later notice replaces an earlier one', () => {
    becomeSteady()
    notices.offer(notice(2, 2), performance.now())
    notices.offer(notice(2, 3), performance.now())
    notices.flush()
    expect(sent).toEqual(['2+0 commit 3'])
  })

  test('are kept back again only after many that were not', () => {
    becomeSteady()
    notices.offer(notice(2, 2), performance.now())
    vi.advanceTimersByTime(COMMIT_DELAY_MS)
    sent = []
    for (let index = 2; index < 2 * UNDELAYED_UPDATES; index++) {
      notices.offer(write(index, index), performance.now())
      notices.offer(notice(index + 1, index + 1), performance.now())
    }
    expect(sent.filter((text) => text.includes('+0'))).toHaveLength(UNDELAYED_UPDATES)
  })

  test.each([
    { burst: 20, sentMin: 0, sentMax: 60 },
    { burst: 3, sentMin: 950, sentMax: 1000 },
  ])('of 1,000 writes that pause after each $burst, $sentMin to $sentMax leave', (given) => {
    becomeSteady()
    for (let index = 2; index < 1002; index++) {
      notices.offer(write(index, index), performance.now())
      notices.offer(notice(index + 1, index + 1), performance.now())
      if (index % given.burst === 0) vi.advanceTimersByTime(COMMIT_DELAY_MS)
    }
    const { length } = sent.filter((text) => text.includes('+0'))
    expect(length).toBeGreaterThanOrEqual(given.sentMin)
    expect(length).toBeLessThanOrEqual(given.sentMax)
  })

  test('leave at once to a follower until what it proposed is committed', () => {
    becomeSteady()
    notices.onProposal()
    notices.offer(notice(2, 2), performance.now())
    notices.offer(write(2, 2), performance.now())
    notices.offer(write(3, 2), performance.now())
    notices.offer(notice(4, 3), performance.now())
    notices.offer(notice(4, 4), performance.now())
    expect(sent.filter((text) => text.includes('+0'))).toEqual([
      '2+0 commit 2',
      '4+0 commit 3',
      '4+0 commit 4',
    ])
    sent = []
    notices.offer(write(4, 4), performance.now())
    notices.offer(notice(5, 5), performance.now())
    expect(sent).toEqual(['4+1 commit 4'])
  })

  test('leave when the peer is given up', () => {
    becomeSteady()
    notices.offer(notice(2, 2), performance.now())
    notices.stop()
    expect(sent).toEqual(['2+0 commit 2'])
    expect(vi.getTimerCount()).toBe(0)
  })
})
