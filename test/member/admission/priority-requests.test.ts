// Goal: with the PriorityRequest gate, an overloaded member accepts lease revocations while it
// rejects other requests. Method: block a member's apply, and propose more than its backlog limit.
import { afterEach, expect, test } from 'vitest'
import {
  armFailpoint,
  disarmFailpoint,
  enableFailpoints,
} from '../../../src/base/fault-injection/failpoints.js'
import { APPLY_LAG_ENTRIES_MAX } from '../../../src/member/member-settings.js'
import { LeaseRevokeRequest, PutRequest } from '../../../src/wire/rpc.js'
import { startLocalMember } from '../../api/v3/local-member.js'

const POINT = 'beforeApplyOneEntryNormal'
const put = PutRequest.encode({ key: new TextEncoder().encode('k') })
const revoke = LeaseRevokeRequest.encode({ ID: 7n as never })

afterEach(() => void disarmFailpoint(POINT))

test.each([
  { hasPriorityRequests: false, wanted: ['TOO_MANY_REQUESTS', 'TOO_MANY_REQUESTS'] },
  { hasPriorityRequests: true, wanted: ['TOO_MANY_REQUESTS'] },
])('an overloaded member with PriorityRequest=$hasPriorityRequests rejects the expected requests', async ({
  hasPriorityRequests,
  wanted,
}) => {
  const { member, stop } = await startLocalMember({ hasPriorityRequests })
  await expect.poll(() => member.isLeader && member.appliedIndex === member.lastIndex).toBe(true)
  enableFailpoints({
    random: () => 0,
    sleep: () => undefined,
    delay: () => () => undefined,
    panic: () => undefined,
    print: () => undefined,
  })
  armFailpoint(POINT, 'sleep(1000000)')
  for (let count = 0; count <= APPLY_LAG_ENTRIES_MAX; count++) {
    member.propose('put', put, () => undefined)
  }
  const lag = (): number => member.committedIndex - member.appliedIndex
  await expect.poll(lag).toBeGreaterThan(APPLY_LAG_ENTRIES_MAX)
  const refused: string[] = []
  for (const [operation, encoded] of [['put', put] as const, ['leaseRevoke', revoke] as const]) {
    member.propose(operation, encoded, (outcome) => {
      if (outcome.kind === 'failed') refused.push(outcome.code)
    })
  }
  expect(refused).toEqual(wanted)
  disarmFailpoint(POINT)
  await stop()
})
