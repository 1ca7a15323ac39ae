// Goal: a leader logs each late heartbeat once, as etcd does. Method: explicit timestamps.
import { expect, test } from 'vitest'
import { memberId } from '../../../src/base/ids.js'
import { createMessage } from '../../../src/core/raft/message.js'
import { LateHeartbeats } from '../../../src/member/raft/late-heartbeats.js'
import type { Log } from '../../../src/ports/log.js'

test('a heartbeat after more than two intervals is logged with etcd’s fields', () => {
  const lines: unknown[] = []
  const log = { warn: (text: string, fields: unknown) => lines.push([text.slice(0, 46), fields]) }
  const late = new LateHeartbeats({ tickMs: 100, log: log as unknown as Log })
  const beat = createMessage({ type: 'MsgHeartbeat', to: memberId(0xabcn) })
  const other = createMessage({ type: 'MsgApp', to: memberId(0xabcn) })
  for (const nowMs of [1000, 1100, 1300]) late.observe([beat], nowMs)
  late.observe([other], 1700)
  expect(lines).toEqual([])
  late.observe([beat, createMessage({ type: 'MsgHeartbeat', to: memberId(0xdefn) })], 1750)
  expect(lines).toEqual([
    [
      'leader failed to send out heartbeat on time; t',
      {
        to: 'abc',
        'heartbeat-interval': '100ms',
        'expected-duration': '200ms',
        'exceeded-duration': '250ms',
      },
    ],
  ])
  late.reset()
  late.observe([beat], 9000)
  expect(late.count).toBe(1)
})
