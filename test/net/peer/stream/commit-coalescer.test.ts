// Goal: a follower gets every commit-index update in order, and needs no extra message for it
// during steady writes. Method: the coalescer alone, with fake timers.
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

/**
 * A write, its commit, and another write within the delay; later commit-index updates are delayed.
 */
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

describe('commit-index updates', () => {
  test('are sent at once while writes are infrequent', () => {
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

  test('are replaced by the next append during steady writes', () => {
    becomeSteady()
    notices.offer(notice(2, 2), performance.now())
    expect(sent).toEqual([])
    notices.offer(write(2, 2), performance.now())
    notices.offer(notice(3, 3), performance.now())
    notices.offer(write(3, 3), performance.now())
    expect(sent).toEqual(['2+1 commit 2', '3+1 commit 3'])
  })

  test('are sent after the delay if no append follows, and later ones are not delayed', () => {
    becomeSteady()
    notices.offer(notice(2, 2), performance.now())
    vi.advanceTimersByTime(COMMIT_DELAY_MS)
    expect(sent).toEqual(['2+0 commit 2'])
    notices.offer(notice(2, 2), performance.now())
    expect(sent).toEqual(['2+0 commit 2', '2+0 commit 2'])
    expect(vi.getTimerCount()).toBe(0)
  })

  test('each get their full delay, even if the timer was set for an earlier one', () => {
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

  test('are sent before an append that does not supersede them', () => {
    becomeSteady()
    notices.offer(notice(2, 2), performance.now())
    notices.offer(write(1, 1), performance.now())
    expect(sent).toEqual(['2+0 commit 2', '1+1 commit 1'])
    becomeSteady()
    notices.offer(notice(2, 2), performance.now())
    notices.offer(write(2, 2, 2), performance.now())
    expect(sent).toEqual(['2+0 commit 2', 'term 2 2+1 commit 2'])
  })

  test('are replaced by a later update', () => {
    becomeSteady()
    notices.offer(notice(2, 2), performance.now())
    notices.offer(notice(2, 3), performance.now())
    notices.flush()
    expect(sent).toEqual(['2+0 commit 3'])
  })

  test('are delayed again only after UNDELAYED_UPDATES immediate ones', () => {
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
  ])('number $sentMin to $sentMax for 1,000 writes in bursts of $burst', (given) => {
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

  test('are sent at once to a follower until its proposal is committed', () => {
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

  test('are flushed when the peer is stopped', () => {
    becomeSteady()
    notices.offer(notice(2, 2), performance.now())
    notices.stop()
    expect(sent).toEqual(['2+0 commit 2'])
    expect(vi.getTimerCount()).toBe(0)
  })
})
