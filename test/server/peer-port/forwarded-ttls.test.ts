// Goal: only long lists of keys wait for each other. Method: a leader that never responds.
import { expect, test, vi } from 'vitest'
import { leaseId } from '../../../src/base/ids.js'
import { ForwardedTtls } from '../../../src/server/peer-port/forwarded-ttls.js'

test.each([
  [0, 3],
  [1000, 3],
  [100_000, 1],
])('with %i keys, %i of three requests start at once', async (keyCount, started) => {
  const leaseTimeToLive = vi.fn()
  const state = { lessor: { keyCountOf: () => keyCount } }
  const ttls = new ForwardedTtls({ leaseTimeToLive, state } as never)
  for (let at = 0; at < 3; at++) void ttls.read({ ID: leaseId(1n), keys: true })
  await new Promise(setImmediate)
  expect(leaseTimeToLive).toHaveBeenCalledTimes(started)
})
