// Goal: as PID 1 of a container, which has no default signal actions, the process exits on a signal
// from its first moment. Method: inspect the signal listeners before and after the member serves.
import { afterEach, expect, test } from 'vitest'
import { exitOnEarlySignals, stopOnSignals } from '../../../src/cmd/etcd/process-exit.js'

const before = process.listeners('SIGTERM')
const added = () => process.listeners('SIGTERM').filter((one) => !before.includes(one))
afterEach(() => {
  for (const signal of ['SIGTERM', 'SIGINT']) {
    for (const one of process.listeners(signal as 'SIGTERM'))
      if (!before.includes(one)) process.off(signal, one)
  }
})

test('PID 1 handles signals during startup, until the graceful shutdown handler takes over', () => {
  exitOnEarlySignals(4242)
  expect(added()).toHaveLength(0)
  exitOnEarlySignals(1)
  const [early] = added()
  expect(early).toBeDefined()
  stopOnSignals(async () => undefined, {} as never)
  expect(added()).toHaveLength(1)
  expect(added()).not.toContain(early)
})
