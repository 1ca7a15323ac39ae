import { expect, test } from 'vitest'
import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import { PutRequest } from '../../../../src/wire/rpc.js'
import { PLAIN_WORLD } from '../world-options.js'
import { Scenario } from './scenario.js'

// Goal: a leader whose disk fails during a leadership transfer still completes its shutdown.
// Method: pause the other members, fail a write, and stop the leader.
test('shutdown completes if the leader fails during it', async () => {
  const scenario = new Scenario(1, { world: PLAIN_WORLD })
  const leader = await scenario.settled()
  for (const node of scenario.cluster.nodes) if (node !== leader) node.pause()
  leader.mayFail = true
  leader.disk.failsNextWrite = true
  let ends = 0
  const put = PutRequest.encode({ key: bytesFromLatin1('k'), value: bytesFromLatin1('v') })
  leader.member?.propose('put', put, () => undefined)
  leader.member?.life.stop(() => ends++)
  expect(ends).toBe(0)
  await scenario.until('the leader has stopped', () => ends > 0)
  expect(ends).toBe(1)
})
