// Goal: a member campaigns at once only if it is the single voter, and shuts down in an order that
// loses nothing. Method: a member whose parts record their calls.
import { expect, test } from 'vitest'
import { logIndex, memberId, NO_MEMBER } from '../../src/base/ids.js'
import { MemberLifecycle, type MemberLifecycleOptions } from '../../src/member/member-lifecycle.js'
import { optionsWith } from './options-with.js'

const SELF = memberId(1n)

test.each([
  ['the only voter campaigns', [SELF], ['campaign']],
  ['one of two voters does not campaign', [SELF, memberId(2n)], []],
  ['a learner with one voter does not campaign', [memberId(2n)], []],
])('%s, once the committed entries are applied', (_what, voters, expected) => {
  const asked: string[] = []
  const looks: (() => void)[] = []
  const confState = { voters: [SELF] }
  const loop = { appliedIndex: logIndex(3), run: () => undefined, poke: () => undefined }
  const options = optionsWith<MemberLifecycleOptions>({
    id: SELF,
    loop,
    leadership: { leaderId: NO_MEMBER },
    node: { committed: logIndex(4), campaign: () => asked.push('campaign') },
    scheduler: { later: (_delayMs: number, look: () => void) => looks.push(look) },
    current: { confState },
  })
  new MemberLifecycle(options).campaignWhenAlone()
  expect([asked, looks.length]).toEqual([[], 1])
  // The last entry defines the voters, and is applied during the next check.
  loop.run = () => {
    loop.appliedIndex = logIndex(4)
    confState.voters = voters
  }
  looks.pop()?.()
  expect([asked, looks.length]).toEqual([expected, 0])
})

test('a stop transfers leadership, drains requests, and closes the WAL before the backend', () => {
  const asked: string[] = []
  const note =
    (what: string) =>
    (...given: readonly unknown[]): void => {
      asked.push(what)
      for (const one of given) if (typeof one === 'function') one()
    }
  const life = new MemberLifecycle(
    optionsWith({
      settings: { electionTimeoutMs: 1000 },
      leadership: { isLeader: true },
      transfer: { beforeStop: note('hand over') },
      drain: { finish: note('finish') },
      compactor: { stop: () => undefined },
      leases: { failForwarded: () => undefined, stop: () => undefined },
      proposals: { failAll: note('refuse proposals') },
      reads: { failAll: note('refuse reads') },
      loop: { writeDeferred: note('write the log'), stop: note('end the loop') },
      exchange: { afterReplacement: (done: () => void) => done() },
      logWriter: { close: note('close the log') },
      node: { tick: note('tick') },
      current: {
        state: { backend: { flush: note('write the store'), close: note('close the store') } },
      },
    }),
  )
  life.stop(note('stopped'))
  const order = ['hand over', 'finish', 'refuse proposals', 'refuse reads']
  order.push(
    'write the log',
    'end the loop',
    'write the store',
    'close the log',
    'close the store',
    'stopped',
  )
  expect(asked).toEqual(order)
  life.tick()
  life.stop(note('stopped again'))
  expect(asked).toEqual([...order, 'stopped again'])
})
