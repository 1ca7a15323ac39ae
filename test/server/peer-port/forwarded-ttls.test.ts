// Goal: forwarded requests share the leader's confirmation, but their lists of keys are encoded one
// at a time. Method: a leader that responds when the test lets it.
import { expect, test } from 'vitest'
import { leaseId } from '../../../src/base/ids.js'
import { ForwardedTtls } from '../../../src/server/peer-port/forwarded-ttls.js'

test('requests start together, and one short list is encoded per iteration', async () => {
  const waiting: ((outcome: object) => void)[] = []
  const leaseTimeToLive = (_id: bigint, _keys: boolean, done: () => void) => waiting.push(done)
  const ttls = new ForwardedTtls({ leaseTimeToLive } as never)
  let doneCount = 0
  const reads = [1, 2, 3].map(() =>
    ttls.read({ ID: leaseId(1n), keys: true }).then(() => doneCount++),
  )
  expect(waiting).toHaveLength(3)
  for (const done of waiting)
    done({ kind: 'found', ttlSeconds: 1, grantedTtlSeconds: 1, keys: ['k'] })
  await reads[0]
  await new Promise(process.nextTick)
  expect(doneCount).toBe(1)
  await Promise.all(reads)
})
