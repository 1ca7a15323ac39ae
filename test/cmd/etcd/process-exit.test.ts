// Goal: the first process of a container ends when it is asked to, from its first moment on: the kernel gives it no default
// for signals. Method: who listens to them before and after the member serves.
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

test('a start is ended at once where no one else would do it', () => {
  exitOnEarlySignals(4242)
  expect(added()).toHaveLength(0)
  exitOnEarlySignals(1)
  const [early] = added()
  expect(early).toBeDefined()
  stopOnSignals(async () => undefined, {} as never)
  expect(added()).toHaveLength(1)
  expect(added()).not.toContain(early)
})
