// Goal: steps delayed by a sleeping failpoint keep their order, and are released when it is
// disarmed. Method: steps that record their execution, with manually completed delays.
import { afterEach, beforeEach, expect, test } from 'vitest'
import {
  armFailpoint,
  disarmFailpoint,
  enableFailpoints,
} from '../../src/base/fault-injection/failpoints.js'
import { FailpointQueue } from '../../src/member/failpoint-queue.js'

const delays: (() => void)[] = []
beforeEach(() => {
  delays.length = 0
  enableFailpoints({
    random: () => 0,
    sleep: () => undefined,
    delay: (_ms, done) => {
      delays.push(done)
      return () => delays.splice(delays.indexOf(done), 1)
    },
    panic: () => undefined,
    print: () => undefined,
  })
})
afterEach(() => {
  disarmFailpoint('raftBeforeLeaderSend')
})

test('steps wait for an earlier delayed step, and each may be delayed itself', () => {
  const ran: string[] = []
  const line = new FailpointQueue()
  const pass = (text: string): void => line.pass('raftBeforeLeaderSend', () => ran.push(text))
  pass('a')
  armFailpoint('raftBeforeLeaderSend', '2*sleep(5)->off')
  for (const text of ['b', 'c', 'd']) pass(text)
  expect([ran, line.isHeld]).toEqual([['a'], true])
  delays.shift()?.()
  expect([ran, line.isHeld]).toEqual([['a', 'b'], true])
  delays.shift()?.()
  expect([ran, line.isHeld]).toEqual([['a', 'b', 'c', 'd'], false])
  pass('e')
  expect(ran.at(-1)).toBe('e')
})

test('a step may pass a second failpoint', () => {
  const ran: string[] = []
  const line = new FailpointQueue()
  armFailpoint('raftBeforeLeaderSend', 'sleep(5)')
  line.pass('raftBeforeLeaderSend', () => line.pass('raftBeforeLeaderSend', () => ran.push('in')))
  delays.shift()?.()
  expect([ran, delays.length]).toEqual([[], 1])
  disarmFailpoint('raftBeforeLeaderSend')
  delays.shift()?.()
  expect([ran, line.isHeld]).toEqual([['in'], false])
})
