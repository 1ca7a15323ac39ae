// Goal: a flood of slow calls causes few log lines, and none is lost from the count. Method: a fake
// clock.
import { expect, test, vi } from 'vitest'
import { slowCallLog } from '../../src/server/client-port/slow-call-log.js'

test('ten slow calls per second are logged, and the next line counts the others', () => {
  const warn = vi.fn()
  let nowMs = 0
  const onSlow = slowCallLog({ warn }, { monotonicMs: () => nowMs, wallMs: () => nowMs })
  for (; nowMs < 1002; nowMs++) onSlow('/etcdserverpb.KV/Put', 400, '127.0.0.1:1')
  const omitted = warn.mock.calls.map(([, fields]) => fields.omitted)
  expect(omitted).toEqual([...Array(10).fill(undefined), 990, undefined])
})
