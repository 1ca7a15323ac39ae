// Goal: every change that the console makes can survive a lost response. Method: a search of the
// sources for the gateway's paths, and a member whose users are a list. The browser suite loses the
// response of each change with a real member.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { CHANGES, ChangeCalls } from '../../../console/member/change-calls.js'
import { CallFailure, type MemberClient } from '../../../console/member/member-client.js'
import { METHOD_OF_PATH } from '../../../src/api/gateway/paths.js'
import { consoleSources } from '../console-sources.js'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** Reads, and the calls that `GuardedWriter` or a plain repetition protects. */
const OTHERS =
  /^overview\/|^watch$|\/(range|txn|get|list|status|leases|timetolive|keepalive|snapshot|authenticate)$/

test('each call that changes the cluster has a check, and none bypasses it', () => {
  const text = [...consoleSources().values()].join()
  const used = [...METHOD_OF_PATH.keys()].filter((path) => text.includes(`'${path}'`))
  expect(used.filter((path) => !OTHERS.test(path)).sort()).toEqual(Object.keys(CHANGES).sort())
  const direct = [...text.matchAll(/page\.calls\s*\.call[^(]*\(\s*'([^']+)'/g)].map(
    ([, path]) => path,
  )
  expect(direct.filter((path = '') => path in CHANGES)).toEqual([])
})

/** The first creation gets no response, and is applied at this moment. */
function losing(moment: 'at once' | 'before the repetition' | 'never', users: string[] = []) {
  const member = { isDown: false, sentCount: 0, onLost: (): unknown => undefined }
  const call = async (path: string): Promise<object> => {
    if (member.isDown) throw new CallFailure('unreachable', 'down')
    if (path === 'auth/user/list') return { users }
    const isFirst = ++member.sentCount === 1
    if (moment === (isFirst ? 'at once' : 'before the repetition')) users.push('ann')
    if (isFirst) {
      member.onLost()
      throw new CallFailure('unreachable', 'lost')
    }
    if (users.includes('ann')) throw new CallFailure('refused', 'user name already exists')
    return {}
  }
  const calls = new ChangeCalls({ call } as unknown as MemberClient)
  const add = async (): Promise<string> => {
    const outcome = calls.call('auth/user/add', { name: 'ann' }).then(() => 'added', String)
    await vi.runAllTimersAsync()
    return outcome
  }
  return { member, add }
}

test.each([
  ['at once', 1],
  ['before the repetition', 2],
  ['never', 2],
] as const)('a lost request that is applied %s succeeds', async (moment, sentCount) => {
  const { member, add } = losing(moment)
  expect([await add(), member.sentCount]).toEqual(['added', sentCount])
})

test('a lost rejection is not taken for a creation', async () => {
  expect(await losing('never', ['ann']).add()).toContain('already exists')
})

test('after an outage, trying again finds the first attempt', async () => {
  const { member, add } = losing('at once')
  member.onLost = () => Object.assign(member, { isDown: true })
  expect(await add()).toContain('The outcome is unknown.')
  member.isDown = false
  expect([await add(), member.sentCount]).toEqual(['added', 1])
})
