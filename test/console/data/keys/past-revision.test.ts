// Goal: a time maps to a revision that is never later than that time, and the user sees how
// exact it is. Method: fixed observations.
import { expect, test, vi } from 'vitest'
import { exactnessText, momentText } from '../../../../console/data/keys/past-revision.js'
import type { MemberClient } from '../../../../console/member/member-client.js'
import { readRevisionObservations } from '../../../../console/member/overview-reader.js'
import { type RevisionObservation, revisionAt } from '../../../../src/key-restore/revision-times.js'

const timeMs = new Date(2024, 5, 10, 14, 5).getTime()
const nowMs = timeMs + 3_600_000
/** An observation within the second that ends `seconds` after the time. */
const seen = (seconds: number, revision: number): RevisionObservation => ({
  earliestMs: timeMs + (seconds - 1) * 1000,
  latestMs: timeMs + seconds * 1000,
  revision,
})
const said = (...sources: RevisionObservation[][]): string | undefined => {
  const found = revisionAt(timeMs, sources)
  return found && exactnessText(found, { timeMs, nowMs })
}

test('an observation that could be on either side of the time is ignored', () => {
  const sightings = [seen(-70, 3), seen(-9, 5), seen(0.5, 6), seen(10, 8), seen(20, 9)]
  expect(revisionAt(timeMs, [sightings])).toEqual({ before: seen(-9, 5), after: seen(10, 8) })
  expect(revisionAt(timeMs, [[], sightings.slice(2)])).toBeUndefined()
})

test('says how exact the revision is', () => {
  expect(said([seen(-9, 5), seen(50, 5)])).toBe(
    'Revision 5 is the state at 14:05:00: no key changed around that time.',
  )
  expect(said([seen(-9, 5), seen(50, 8)])).toBe(
    'Revision 5 is the state from at most 10 s before 14:05:00. It omits the changes in between: the cluster had 3 more revisions by 14:05:50.',
  )
  expect(said([seen(-7199, 5)])).toBe(
    'Revision 5 is the state from at most 2 h before 14:05:00. It omits any changes in between.',
  )
  expect(momentText(timeMs, nowMs + 20 * 3_600_000)).toBe('14:05:00 on Mon Jun 10')
})

test('a member that lags neither chooses the revision nor makes it seem exact', () => {
  const lagging = [seen(-1, 5), seen(9, 5)]
  expect(said(lagging, [seen(-5, 7), seen(5, 7)])).toMatch(/^Revision 7 is the state at/)
  expect(said(lagging, [seen(-5, 5), seen(5, 7)])).toMatch(/2 more revisions/)
})

test('a slow response does not make a revision seem older than it is', async () => {
  const clock = vi.spyOn(Date, 'now').mockReturnValue(100_000)
  const call = async (path: string, { member_id }: Readonly<{ member_id?: string }>) => {
    if (path === 'cluster/member/list') return { members: [{ ID: '1' }, { ID: '2' }] }
    if (member_id === '2') return { outcome: 'UNREACHABLE' }
    clock.mockReturnValue(103_000)
    return { marks: [{ age_ms: '20000', revision: '4' }] }
  }
  try {
    const calls = { call } as unknown as MemberClient
    expect(await readRevisionObservations(calls, new AbortController().signal)).toEqual([
      [{ earliestMs: 79_000, latestMs: 83_000, revision: 4 }],
      [],
    ])
  } finally {
    clock.mockRestore()
  }
})
